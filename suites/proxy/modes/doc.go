// Package modes checks the proxy as a program: its modes, configuration, syncs, restarts and metrics. Start at proxymode.go.
package modes
