// Command controller annotates every Service in the cluster of $KUBECONFIG, and removes the finalizer that the policy in admission.yaml adds.
package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/service-conformance/conformance/internal/selfcheck/disturbance"
	"github.com/service-conformance/conformance/internal/tier/cluster"
)

func main() {
	client, err := cluster.Connect(os.Getenv("KUBECONFIG"))
	if err != nil {
		log.Fatal(err)
	}
	(&disturbance.Controller{Client: client, Annotate: true, Lag: 10 * time.Millisecond}).Run(context.Background())
}
