// Package kit provides the Services, pods, clients and expected results shared by the engine and the traffic checks. Start at Exposed.
package kit
