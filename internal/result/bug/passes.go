package bug

import (
	"encoding/json"
	"errors"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// Pass is a kind of traffic case that passed.
type Pass struct {
	From, To string
	When     Settings
	// RulesOut are the wrong results that the case could have shown. For example, a Service whose endpoints are all ready
	// cannot show that unready ones get traffic.
	RulesOut Set
	// Sampled is set if the proxy chose an endpoint too few times, for example because of session affinity, to show that it never chooses a wrong endpoint.
	Sampled bool
	// Unconfirmed marks a case that passed while a failure was being minimized. It is weak evidence: those runs have no controls, and record no failures.
	Unconfirmed bool
}

// Passes are the kinds of case that passed in one check. A run has thousands, so each is stored as a bit mask.
type Passes struct {
	// Terms are the meanings of the bits, lowest first, such as "from=pod", "protocol=UDP" or "rulesOut=no-answer".
	Terms string `json:"terms"`
	// Masks lists a hexadecimal bit mask for each kind of case. Both Terms and Masks are separated by spaces.
	Masks string `json:"masks"`
}

// Size limits for reading the passed cases from a report.
const (
	maxTerms      = 256
	maxTermLength = 64
	// MaxPasses limits the kinds of passed case in a whole report.
	MaxPasses = 500_000
)

func (p Pass) terms() []string {
	terms := append(Set(p.When).List(), "from="+p.From, "to="+p.To)
	for _, result := range p.RulesOut.List() {
		terms = append(terms, "rulesOut="+result)
	}
	if p.Sampled {
		terms = append(terms, "sampled=true")
	}
	if p.Unconfirmed {
		terms = append(terms, "unconfirmed=true")
	}
	return terms
}

// PassesOf encodes the passes as bit masks. The result does not depend on their order.
func PassesOf(passes ...Pass) Passes {
	lists, seen := make([][]string, len(passes)), map[string]bool{}
	for i, p := range passes {
		lists[i] = p.terms()
		for _, term := range lists[i] {
			seen[term] = true
		}
	}
	terms, masks := slices.Sorted(maps.Keys(seen)), make([]string, len(passes))
	for i, list := range lists {
		var mask big.Int
		for _, term := range list {
			bit, _ := slices.BinarySearch(terms, term)
			mask.SetBit(&mask, bit, 1)
		}
		masks[i] = mask.Text(16)
	}
	slices.Sort(masks)
	return Passes{strings.Join(terms, " "), strings.Join(slices.Compact(masks), " ")}
}

// Len returns the number of kinds of passed case.
func (s Passes) Len() int { return strings.Count(s.Masks, " ") + min(1, len(s.Masks)) }

// List decodes the bit masks into the kinds of case that passed.
func (s Passes) List() (all []Pass) {
	terms := strings.Fields(s.Terms)
	var mask big.Int
	var when, rulesOut []string
	for text := range strings.FieldsSeq(s.Masks) {
		mask.SetString(text, 16)
		when, rulesOut = when[:0], rulesOut[:0]
		var p Pass
		for bit, term := range terms {
			if mask.Bit(bit) == 0 {
				continue
			}
			switch name, value, _ := strings.Cut(term, "="); name {
			case "from":
				p.From = value
			case "to":
				p.To = value
			case "sampled":
				p.Sampled = true
			case "unconfirmed":
				p.Unconfirmed = true
			case "rulesOut":
				rulesOut = append(rulesOut, value)
			default:
				when = append(when, term)
			}
		}
		p.When, p.RulesOut = Settings(strings.Join(when, separator)), Set(strings.Join(rulesOut, separator))
		all = append(all, p)
	}
	return all
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *Passes) UnmarshalJSON(data []byte) error {
	type plain Passes
	if err := json.Unmarshal(data, (*plain)(s)); err != nil {
		return err
	}
	terms := strings.SplitN(s.Terms, " ", maxTerms+1)
	valid := len(terms) <= maxTerms && slices.IsSorted(terms) && !slices.ContainsFunc(terms, func(term string) bool { return len(term) > maxTermLength })
	for mask := range strings.SplitSeq(s.Masks, " ") {
		valid = valid && len(mask) <= maxTerms/4 && strings.Trim(mask, "0123456789abcdef") == ""
	}
	if !valid {
		return errors.New("the passed cases of a check are malformed")
	}
	return nil
}
