package index

import "github.com/exitae337/orchestergo/peer/core/record"

func (x *Index) isolation(string) *record.Isolation { return new(x.Isolation) }

func (x *Index) setIsolation(_ string, i *record.Isolation) {
	x.Isolation = record.Isolation{}
	if i != nil {
		x.Isolation = *i
	}
}
