package check

// OwnNodes returns how many nodes one run of the check may add, for test environments that create nodes in advance.
func (d *Declaration) OwnNodes() int { return d.nodesOfItsOwn() }
