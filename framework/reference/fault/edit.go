package fault

// Edit pairs a fault with the change that it makes to a book (a set of rules) of type B.
type Edit[B any] struct {
	Fault *Fault
	Do    func(book *B)
}

// Apply runs the edit of each enabled fault, and returns the edited book. Edits run in list order, so each edit sees the result
// of earlier edits. E is Edit[B] or a type defined from it, because vet allows unkeyed literals only for types of the same package.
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
