// Command differential replays the recorded cases on kube-apiserver in the lab. It exits 1 if a response differs. See docs/differential.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/tier/lab"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

func main() {
	version := flag.String("kubernetes-version", programs.DefaultVersion, "Kubernetes version of the lab, 1.33 or later")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *version)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "differential:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, version string) (err error) {
	cases, err := differential.Recorded()
	if err != nil {
		return err
	}
	l, err := lab.New(ctx, lab.Options{Version: version})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close(context.WithoutCancel(ctx))) }()
	plane, err := l.ControlPlane(ctx, candidate.Request{ServiceCIDRs: differential.RecordedRanges(), Exclusive: true, ServiceCIDRController: true})
	if err != nil {
		return err
	}
	defer plane.Release()
	a := plane.Access()
	client, err := rest.HTTPClientFor(&rest.Config{Host: a.URL, BearerToken: a.Token, TLSClientConfig: rest.TLSClientConfig{CAData: a.CA}})
	if err != nil {
		return err
	}
	same, err := differential.ReplayAll(ctx, os.Stdout, differential.Server{Client: client, URL: a.URL}, cases)
	if err == nil && !same {
		return errors.New("kube-apiserver no longer responds as recorded")
	}
	return err
}
