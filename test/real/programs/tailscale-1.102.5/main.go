// A coordination server for tests: Tailscale's own test server with one relay, without which a node stays in "Starting".
// It logs each registration, and lists its devices at /devices.
package main

import (
	"encoding/json"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"

	"tailscale.com/derp/derpserver"
	"tailscale.com/tailcfg"
	"tailscale.com/tstest/integration/testcontrol"
	"tailscale.com/types/key"
	"tailscale.com/types/logger"
)

func main() {
	address := os.Args[1]
	relay := httptest.NewTLSServer(derpserver.Handler(derpserver.New(key.NewNode(), logger.Discard)))
	node := &tailcfg.DERPNode{
		Name: "relay", RegionID: 1, HostName: "127.0.0.1", IPv4: "127.0.0.1", IPv6: "none",
		STUNPort: -1, DERPPort: relay.Listener.Addr().(*net.TCPAddr).Port, InsecureForTests: true,
	}
	control := &testcontrol.Server{
		Verbose:         true,
		ExplicitBaseURL: "http://" + address,
		DERPMap: &tailcfg.DERPMap{
			Regions: map[int]*tailcfg.DERPRegion{1: {RegionID: 1, RegionCode: "test", Nodes: []*tailcfg.DERPNode{node}}},
		},
	}
	mux := http.NewServeMux()
	mux.Handle("/", control)
	mux.HandleFunc("/devices", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(control.AllNodes())
	})
	listener, err := net.Listen("tcp", address)
	if err != nil {
		log.Fatal(err)
	}
	log.Print("listening")
	log.Fatal(http.Serve(listener, mux))
}
