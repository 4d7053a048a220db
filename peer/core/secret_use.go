package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// secretFiles returns the files with secrets of the attempt that the record of the slot is about.
func (c *Core) secretFiles(k record.SlotKey) []api.SecretFile {
	return c.index.Jobs[k.Job].SpecFor(c.index.Slot(k)).Secrets
}

// SecretsOf returns what a task needs of the secrets in the files of its job, in the same order. If the
// version that the task should have is not known here, an item is the present value, and all is false. A
// record may be on its way then. Items of unknown secrets are empty.
func (c *Core) SecretsOf(files []api.SecretFile) (values []record.SealedValue, all bool) {
	all = true
	for _, f := range files {
		s := c.index.Secret(f.Secret)
		v := s.Value(f.Version)
		if v == nil {
			all = all && f.Version == "" && s != nil
			if s == nil {
				values = append(values, record.SealedValue{})
				continue
			}
			v = &s.Values[0]
		}
		values = append(values, *v)
	}
	return values, all
}
