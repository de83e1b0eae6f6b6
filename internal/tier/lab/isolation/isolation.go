// Package isolation re-executes this program in an environment that allows it to create nodes: in new Linux namespaces (Isolate), or in a
// User-mode Linux virtual machine if the kernel lacks IPVS (RunInGuest).
package isolation

import "github.com/service-conformance/conformance/internal/tier/lab/process"

// Abandon kills the processes of this process's labs and removes their directories. Call it before exiting without an orderly shutdown.
func Abandon() {
	killIsolatedChild()
	process.AbandonAll()
}

// AttachedVariable is the environment variable that gives the lab's directory to a process started by standing.Enter.
const AttachedVariable = "CONFORMANCE_LAB_ATTACHED"
