package network

import (
	"fmt"
	"slices"
)

// Surroundings is how the network around the nodes treats traffic to unassigned addresses.
type Surroundings string

// The values of Surroundings. The verdict of a check must not depend on which one is used.
const (
	Unreachable Surroundings = "unreachable" // responds with ICMP "no route"
	Silent      Surroundings = "silent"      // drops the traffic
	Resetting   Surroundings = "resetting"   // refuses every connection and datagram
	Accepting   Surroundings = "accepting"   // accepts every TCP connection and resets it on the first byte, like some edge proxies; drops other traffic
)

// AllSurroundings lists the valid values, the default first.
var AllSurroundings = []Surroundings{Unreachable, Silent, Resetting, Accepting}

// ParseSurroundings returns the Surroundings with the given name. An empty name means Unreachable.
func ParseSurroundings(name string) (Surroundings, error) {
	switch s := Surroundings(name); {
	case name == "":
		return Unreachable, nil
	case slices.Contains(AllSurroundings, s):
		return s, nil
	}
	return "", fmt.Errorf("unknown upstream network mode %q; valid modes: %v", name, AllSurroundings)
}
