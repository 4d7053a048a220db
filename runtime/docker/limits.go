package docker

import "github.com/exitae337/orchestergo/runtime"

var _ runtime.LimitDriver = (*Driver)(nil)

// DropsMemoryLimits implements runtime.LimitDriver.
func (d *Driver) DropsMemoryLimits() bool {
	conn := d.engine.Current()
	return conn != nil && !conn.System.MemoryLimit
}
