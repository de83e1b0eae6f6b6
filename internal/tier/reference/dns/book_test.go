package dns

import (
	"testing"

	"github.com/service-conformance/conformance/internal/tier/reference/rule/ruletest"
)

func TestBook(t *testing.T) { ruletest.Book(t, registry.NewBook, allFaults) }
