package remote

import (
	"os"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/leaktest"
)

func TestMain(m *testing.M) { os.Exit(leaktest.Run(m)) }
