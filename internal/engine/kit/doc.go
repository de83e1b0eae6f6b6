// Package kit has the Services, pods, clients and expected results that the engine and the traffic checks share. Start at Exposed.
package kit
