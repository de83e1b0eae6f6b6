package check

// OwnNodes is how many nodes of its own one run of the check may add. A tier that creates them in advance needs to know.
func (d *Declaration) OwnNodes() int { return d.nodesOfItsOwn() }
