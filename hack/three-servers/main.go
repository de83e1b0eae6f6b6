// Command three-servers is the load balancer of run.sh. It sends each request to a random one of several API servers.
//
// Usage: three-servers CERTIFICATE KEY ADDRESS SERVER...
package main

import (
	"crypto/tls"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"time"

	"k8s.io/client-go/util/cert"
)

func main() {
	if len(os.Args) < 5 {
		log.Fatal("usage: three-servers CERTIFICATE KEY ADDRESS SERVER...")
	}
	certificate, key, address, servers := os.Args[1], os.Args[2], os.Args[3], os.Args[4:]
	roots, err := cert.NewPool(certificate)
	if err != nil {
		log.Fatal(err)
	}
	balancer := &http.Server{Addr: address, ReadHeaderTimeout: time.Minute, Handler: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "https", Host: servers[rand.IntN(len(servers))]})
		},
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, ForceAttemptHTTP2: true},
		ErrorLog:  log.New(io.Discard, "", 0), // checks often cancel requests, and each would be logged as an error
	}}
	log.Fatal(balancer.ListenAndServeTLS(certificate, key))
}
