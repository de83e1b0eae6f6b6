package allocator

import (
	"testing"

	"github.com/service-conformance/conformance/framework/reference/rule/ruletest"
)

func TestAddressBook(t *testing.T) { ruletest.Book(t, newAddressBook, addressFaults) }

func TestPortBook(t *testing.T) { ruletest.Book(t, newPortBook, portFaults) }
