// Command differential compares the reference with kube-apiserver in the lab. It replays the recorded cases, then sends random request
// sequences to both. It prints each difference as curl commands, and exits 1 if there is one. See docs/differential.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"al.essio.dev/pkg/shellescape"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
)

func main() {
	version := flag.String("kubernetes-version", programs.DefaultVersion, "Kubernetes version of the lab, 1.33 or later")
	seed := flag.Uint64("seed", rand.Uint64()>>32, "seed of the request sequences")
	sequences := flag.Int("sequences", 2000, "number of request sequences")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *version, *seed, *sequences)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "differential:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, version string, seed uint64, sequences int) (err error) {
	l, err := lab.New(ctx, lab.Options{Version: version, Controllers: controlplane.ServiceCIDRController})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close(context.WithoutCancel(ctx))) }()
	return errors.Join(
		withServer(ctx, l, differential.RecordedRanges(), func(server differential.Server) error { return replay(ctx, server) }),
		withServer(ctx, l, differential.Ranges(), func(server differential.Server) error { return search(ctx, server, version, seed, sequences) }),
	)
}

// withServer calls use with a kube-apiserver that has the given Service CIDRs.
func withServer(ctx context.Context, l candidate.Candidate, ranges []netip.Prefix, use func(differential.Server) error) error {
	plane, err := l.ControlPlane(ctx, candidate.Request{ServiceCIDRs: ranges, Exclusive: true})
	if err != nil {
		return err
	}
	defer plane.Release()
	a := plane.Access()
	client, err := rest.HTTPClientFor(&rest.Config{Host: a.URL, BearerToken: a.Token, TLSClientConfig: rest.TLSClientConfig{CAData: a.CA}})
	if err != nil {
		return err
	}
	return use(differential.Server{Client: client, URL: a.URL})
}

func replay(ctx context.Context, server differential.Server) error {
	cases, err := differential.Recorded()
	if err != nil {
		return err
	}
	same, err := differential.ReplayAll(ctx, os.Stdout, server, cases)
	if err == nil && !same {
		return errors.New("kube-apiserver no longer responds as recorded")
	}
	return err
}

func search(ctx context.Context, server differential.Server, version string, seed uint64, sequences int) error {
	reference, err := apiserver.New(apiserver.Options{ServiceCIDRs: differential.Ranges(), Version: version, Seed: seed})
	if err != nil {
		return err
	}
	if err := reference.Start(); err != nil {
		return err
	}
	defer reference.Close()
	pair := differential.Pair{Reference: differential.Server{Client: &http.Client{Transport: reference}, URL: reference.URL(), Reference: true}, Real: server}
	found, err := pair.Search(ctx, seed, sequences)
	if err != nil {
		return err
	}
	for _, f := range found {
		for _, r := range f.Story.Steps {
			fmt.Println(curlCommand(r))
		}
		fmt.Printf("%v\n\n", f.Difference)
	}
	fmt.Printf("-seed %d: %d sequences, %d requests, %d classes of differences\n", seed, sequences, pair.Requests.Load(), len(found))
	if len(found) > 0 {
		return errors.New("the servers differ; record a case for each class in fixtures/differential")
	}
	return nil
}

func curlCommand(r differential.Request) string {
	method, path, _ := strings.Cut(r.Request, " ")
	words := []string{path, "-X", method}
	if r.Accept != "" {
		words = append(words, "-H", "Accept: "+r.Accept)
	}
	if r.Body != "" {
		words = append(words, "-H", "Content-Type: "+r.Type, "-d", r.Body)
	}
	return `curl "$SERVER"` + shellescape.QuoteCommand(words)
}
