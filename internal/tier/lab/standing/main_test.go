package standing

import (
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

func TestMain(m *testing.M) {
	fakes.Main(m, programs.DefaultVersion, func() error { return isolation.Prepare(Stay) })
}
