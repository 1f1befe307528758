package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
)

// shareEtcdConnection returns the API server's arguments for a proxy to the node's etcd, which runs until the context ends. The API server
// opens a connection for each resource, and an emulated TLS handshake takes more than a second; the proxy needs only one.
func shareEtcdConnection(alive context.Context, node string, args []string) ([]string, error) {
	identity, err := tls.LoadX509KeyPair(valueOf(args, "--etcd-certfile"), valueOf(args, "--etcd-keyfile"))
	if err != nil {
		return nil, err
	}
	authority, err := os.ReadFile(valueOf(args, "--etcd-cafile"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)

	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: node + ":2379"})
	proxy.FlushInterval = -1
	proxy.ModifyResponse = moveStatusToTrailer
	proxy.Transport = &http.Transport{
		TLSClientConfig:   &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{identity}, ServerName: "localhost"},
		ForceAttemptHTTP2: true,
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	server := &http.Server{Handler: proxy, Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(listener)
	context.AfterFunc(alive, func() { server.Close() })

	others := slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--etcd-") })
	return append(others, "--etcd-servers=http://"+listener.Addr().String(), "--etcd-healthcheck-timeout=20s", "--etcd-readycheck-timeout=20s"), nil
}

// gRPC sends an error as headers that end the stream. The proxy cannot, so the client must find it in the trailer.
func moveStatusToTrailer(response *http.Response) error {
	if response.Header.Get("Grpc-Status") == "" {
		return nil
	}
	response.Trailer = http.Header{}
	for _, name := range []string{"Grpc-Status", "Grpc-Message"} {
		response.Trailer.Set(name, response.Header.Get(name))
		response.Header.Del(name)
	}
	return nil
}
