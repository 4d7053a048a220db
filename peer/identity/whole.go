package identity

import "fmt"

// CheckWhole returns an error if the directory says that its table may lack records of the cluster. It needs no lock.
func (d *Dir) CheckWhole() error {
	switch {
	case d.has(TableLost):
		return fmt.Errorf("the table of this node was damaged or lost, and no member has given it back (%s)", d.File(TableLost))
	case d.has(formerTable):
		return fmt.Errorf("this node has not synced its table since its cluster got another secret (%s)", d.File(formerTable))
	case d.has(cloneFile):
		return fmt.Errorf("this machine is a clone, whose table is not kept up to date (%s)", d.File(cloneFile))
	}
	return nil
}
