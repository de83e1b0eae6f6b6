package e2e_test

import (
	"fmt"
	"os"
	"testing"

	"sigs.k8s.io/e2e-framework/pkg/env"
	"sigs.k8s.io/e2e-framework/pkg/envfuncs"

	"github.com/service-conformance/conformance/framework/e2e"
	"github.com/service-conformance/conformance/internal/testutil/leaktest"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// userKubeconfigEnvVar, if set to the path of a kubeconfig, makes this binary run as a user's e2e test against that cluster.
const userKubeconfigEnvVar = "CONFORMANCE_TEST_AS_USER"

// testenv is the e2e-framework Environment. It is nil unless userKubeconfigEnvVar is set.
var testenv env.Environment

func TestMain(m *testing.M) {
	kubeconfig := os.Getenv(userKubeconfigEnvVar)
	if kubeconfig == "" {
		os.Exit(leaktest.Run(m))
	}
	var err error
	if testenv, err = env.NewFromFlags(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	provider := e2e.NewCommand(kindcluster.Command{Create: "cat " + kubeconfig, Teardown: "echo {name} >>" + kubeconfig + ".gone"})
	testenv.Setup(envfuncs.CreateCluster(provider, "users")).Finish(envfuncs.DestroyCluster("users"))
	os.Exit(testenv.Run(m))
}
