package fault

// Edit pairs a fault with the change that it makes to a book (a set of rules) of type B.
type Edit[B any] struct {
	Fault *Fault
	Do    func(book *B)
}

// Apply edits the book for each enabled fault, and returns the book. Edits run in list order, so a later one wraps or replaces the result
// of an earlier one. E is Edit[B] or a package's own type defined from it, which vet allows in unkeyed literals.
//
// If the Set has a Reach, Apply also instruments the book to record which checks each disabled fault could affect.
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
		watch(on.reach, book, off)
	}
	return book
}
