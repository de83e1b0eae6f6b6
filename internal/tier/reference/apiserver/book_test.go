package apiserver

import (
	"testing"

	"github.com/service-conformance/conformance/internal/tier/reference/rule/ruletest"
)

func TestRequestBook(t *testing.T) { ruletest.Book(t, requestRules.NewBook, allRequestFaults) }

func TestClusterBook(t *testing.T) { ruletest.Book(t, clusterRules.NewBook, allClusterFaults) }
