// Package e2e runs the checks in tests that use sigs.k8s.io/e2e-framework. Start with [Features], which turns the imported suites into
// one feature per requirement. [Kind] and [Command] create an Environment's cluster, as --tier kind and --cluster-command do.
//
// It is the only package that imports e2e-framework. The conformance program does not import it.
package e2e
