// Package modes checks the proxy as a program: its modes, configuration, syncs, restarts and metrics.
package modes
