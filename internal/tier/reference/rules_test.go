package reference

import (
	"testing"

	"github.com/service-conformance/conformance/internal/tier/reference/rule/ruletest"
)

func TestRulesOfAllBooksHaveNamesOfTheirOwn(t *testing.T) { ruletest.Entries(t, Rules()) }
