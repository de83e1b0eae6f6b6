package e2e_test

import (
	"log"
	"os"
	"testing"

	"sigs.k8s.io/e2e-framework/pkg/env"
	"sigs.k8s.io/e2e-framework/pkg/envconf"
	"sigs.k8s.io/e2e-framework/pkg/envfuncs"

	"github.com/service-conformance/conformance/framework/e2e"
	"github.com/service-conformance/conformance/framework/kindcluster"
)

// This is a user's test file. It must also import the suites to run, such as _
// "github.com/service-conformance/conformance/suites/apischema". Without --kubeconfig it creates a kind cluster.
func Example() {
	var testenv env.Environment

	_ = func(m *testing.M) { // in a real test file, this is func TestMain
		config, err := envconf.NewFromFlags()
		if err != nil {
			log.Fatal(err)
		}
		testenv = env.NewWithConfig(config)
		if config.KubeconfigFile() == "" {
			testenv.Setup(envfuncs.CreateCluster(e2e.NewKind(kindcluster.Options{Workers: 2}), "services"))
			testenv.Finish(envfuncs.DestroyCluster("services"))
		}
		os.Exit(testenv.Run(m))
	}

	_ = func(t *testing.T) { // in a real test file, this is func TestServices
		testenv.Test(t, e2e.Features(t, e2e.Options{})...)
	}
}
