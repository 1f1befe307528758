package main

// Stand-ins for flannel, which no registry of ours has: plain routes between the nodes' pod ranges, on one layer-2 network.

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"
)

const (
	rangeFile = "/run/flannel/pod-range"
	account   = "/var/run/secrets/kubernetes.io/serviceaccount/"
)

type nodeList struct {
	Items []struct {
		Metadata struct{ Name string }
		Spec     struct{ PodCIDR string }
		Status   struct {
			Addresses []struct{ Type, Address string }
		}
	}
}

// flanneld writes the pod range of its own node for the plugin, and keeps a route to the range of each other node.
func flanneld(args []string) error {
	authority, err := os.ReadFile(account + "ca.crt")
	if err != nil {
		return err
	}
	serveHealth(args)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	go func() {
		var own struct{ Spec struct{ NodeName string } }
		routes := map[string]string{}
		for ; ; time.Sleep(2 * time.Second) {
			var err error
			if own.Spec.NodeName == "" {
				err = get(client, "namespaces/"+os.Getenv("POD_NAMESPACE")+"/pods/"+os.Getenv("POD_NAME"), &own)
			}
			if err == nil {
				err = followNodes(client, own.Spec.NodeName, routes)
			}
			if err != nil {
				log.Print(err)
			}
		}
	}()
	return pause(nil)
}

func followNodes(client *http.Client, own string, routes map[string]string) error {
	var nodes nodeList
	if err := get(client, "nodes?resourceVersion=0", &nodes); err != nil {
		return err
	}
	for _, node := range nodes.Items {
		for _, address := range node.Status.Addresses {
			pods := node.Spec.PodCIDR
			if address.Type != "InternalIP" || pods == "" || routes[pods] == address.Address {
				continue
			}
			if node.Metadata.Name == own {
				if err := os.WriteFile(rangeFile, []byte(pods), 0o644); err != nil {
					return err
				}
			} else if said, err := exec.Command("ip", "route", "replace", pods, "via", address.Address).CombinedOutput(); err != nil {
				return fmt.Errorf("route to %s: %s", pods, said)
			}
			routes[pods] = address.Address
		}
	}
	return nil
}

func get(client *http.Client, path string, into any) error {
	token, err := os.ReadFile(account + "token")
	if err != nil {
		return err
	}
	server := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	request, err := http.NewRequest(http.MethodGet, "https://"+server+"/api/v1/"+path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", path, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(into)
}

// serveHealth answers the kubelet's probes, which a config of talosctl 1.15 asks for.
func serveHealth(args []string) {
	for _, arg := range args {
		if port, found := strings.CutPrefix(arg, "--healthz-port="); found {
			go http.ListenAndServe("127.0.0.1:"+port, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		}
	}
}

// flannelPlugin is the CNI plugin: it hands the node's pod range to the plugins bridge and host-local.
func flannelPlugin([]string) error {
	var given object
	if err := json.NewDecoder(os.Stdin).Decode(&given); err != nil {
		return err
	}
	pods, err := os.ReadFile(rangeFile)
	if err != nil && os.Getenv("CNI_COMMAND") == "ADD" {
		return err
	}
	if err != nil {
		// After a reboot there is nothing to take down.
		return nil
	}
	config, err := json.Marshal(object{
		"cniVersion": given["cniVersion"], "name": given["name"], "prevResult": given["prevResult"],
		"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
		"ipam": object{"type": "host-local", "subnet": string(pods), "dataDir": "/run/flannel/addresses"},
	})
	if err != nil {
		return err
	}
	bridge := exec.Command("/opt/cni/bin/bridge")
	bridge.Stdin, bridge.Stdout, bridge.Stderr = bytes.NewReader(config), os.Stdout, os.Stderr
	return bridge.Run()
}
