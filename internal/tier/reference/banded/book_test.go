package banded

import (
	"testing"

	"github.com/service-conformance/conformance/internal/tier/reference/rule/ruletest"
)

func TestAddressBook(t *testing.T) { ruletest.Book(t, newAddressBook, addressFaults) }

func TestPortBook(t *testing.T) { ruletest.Book(t, newPortBook, portFaults) }
