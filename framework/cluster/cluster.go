// Package cluster makes an existing Kubernetes cluster the implementation under test.
package cluster

import (
	"context"

	"github.com/service-conformance/conformance/internal/tier/cluster"
)

type (
	// Cluster is a candidate.Candidate. Close it after the run, to remove what the checks left.
	Cluster = cluster.Cluster
	// Options name the cluster, and say what checks may do there. The default is harmless on a cluster in use.
	Options = cluster.Options
	// PodOptions say where and how test pods run.
	PodOptions = cluster.PodOptions
	// Outside describes an external client.
	Outside = cluster.Outside
)

// DefaultBaseImage is the usual value of PodOptions.BaseImage.
const DefaultBaseImage = cluster.DefaultBaseImage

// Open reads the kubeconfig, and asks the API server for its version, Service CIDRs and node port range.
func Open(ctx context.Context, o Options) (*Cluster, error) { return cluster.Open(ctx, o) }

// ReadOutside reads a file of `conformance run --outside`.
func ReadOutside(file string) (*Outside, error) { return cluster.ReadOutside(file) }
