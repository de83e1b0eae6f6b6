//go:build !linux

package dataplane

import (
	"context"
	"errors"

	"github.com/service-conformance/conformance/framework/candidate"
)

// World is a stub for the lab's cluster of nodes, which needs Linux.
type World struct{}

// StartWorld is never called on this system, because NodesWork fails first.
func StartWorld(context.Context, Parts, Cluster) (*World, error) { return nil, errors.ErrUnsupported }

func (*World) Alive() error { return errors.ErrUnsupported }

func (*World) Lease(candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	return nil, errors.ErrUnsupported
}

func (*World) Stop() {}

// Crashed returns nil: nothing runs.
func (*World) Crashed() error { return nil }

// Recover is never called, because Crashed always returns nil on this system.
func (*World) Recover(context.Context, string) error { return errors.ErrUnsupported }
