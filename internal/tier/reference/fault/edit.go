package fault

// Edit pairs a fault with the change that it makes to a book (a set of rules) of type B.
type Edit[B any] struct {
	Fault *Fault
	Do    func(book *B)
}

// Apply runs the edit of each enabled fault on book (a set of rules), and returns book. Each edit sees the result of earlier edits.
// E may be any type defined from Edit[B], so that callers can write unkeyed literals, which vet rejects for imported types.
//
// If the fault set came from Set.RecordedBy, Apply also instruments the rules to record which checks each disabled fault could affect.
func Apply[B any, E ~struct {
	Fault *Fault
	Do    func(book *B)
}](book *B, edits []E, on Set) *B {
	var off []Edit[B]
	for _, e := range edits {
		if e := Edit[B](e); on.On(e.Fault) {
			e.Do(book)
		} else if on.reach != nil {
			off = append(off, e)
		}
	}
	if on.reach != nil {
		instrumentRules(on.reach, book, off)
	}
	return book
}
