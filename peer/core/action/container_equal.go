package action

import (
	"slices"

	"github.com/exitae337/orchestergo/runtime"
)

// ChangedJobs returns the jobs whose containers differ between two listings.
func ChangedJobs(old, next []Container) map[string]bool {
	// Most listings differ in one container at most, so skip what is equal at both ends.
	for len(old) > 0 && len(next) > 0 && old[0].Equal(&next[0]) {
		old, next = old[1:], next[1:]
	}
	for len(old) > 0 && len(next) > 0 && old[len(old)-1].Equal(&next[len(next)-1]) {
		old, next = old[:len(old)-1], next[:len(next)-1]
	}

	changed := map[string]bool{}
	unmatched := groupBy(old, func(c *Container) string { return c.Labels.Job })
	for i := range next {
		job := next[i].Labels.Job
		if rest := unmatched[job]; len(rest) > 0 && rest[0].Equal(&next[i]) {
			unmatched[job] = rest[1:]
		} else {
			changed[job] = true
		}
	}

	for job, rest := range unmatched {
		if len(rest) > 0 {
			changed[job] = true
		}
	}
	return changed
}

// Equal reports whether all fields of two containers are equal. Each listing compares all of a
// node's containers, for which reflection would be too slow.
func (c *Container) Equal(other *Container) bool {
	a, b := &c.Container, &other.Container
	sameIdentity := c.Driver == other.Driver && a.ID == b.ID && a.Proof == b.Proof && sameLabels(&a.Labels, &b.Labels)
	sameVolumes := slices.Equal(a.Declared, b.Declared) && slices.Equal(a.AnonymousPaths, b.AnonymousPaths) &&
		slices.Equal(a.Anonymous, b.Anonymous)
	return sameIdentity && sameVolumes && c.Stopping == other.Stopping && sameState(a, b) && sameNetwork(a, b)
}

func sameLabels(a, b *runtime.Labels) bool {
	sameAttempt := a.Job == b.Job && a.Incarnation == b.Incarnation && a.Slot == b.Slot && a.Epoch == b.Epoch
	sameAgent := a.Cluster == b.Cluster && a.Node == b.Node && a.Boot == b.Boot && a.LockFile == b.LockFile
	sameSpec := a.TemplateHash == b.TemplateHash && a.Resources == b.Resources && a.StopTimeout == b.StopTimeout
	return sameAttempt && sameAgent && sameSpec && slices.Equal(a.Ports, b.Ports)
}

func sameState(a, b *runtime.Container) bool {
	sameRun := a.State == b.State && a.PID == b.PID && a.StartedAt.Equal(b.StartedAt) && a.FinishedAt.Equal(b.FinishedAt)
	sameExit := a.ExitCode == b.ExitCode && a.OOM == b.OOM && a.Interrupted == b.Interrupted && a.Reason == b.Reason
	return sameRun && sameExit && a.Health == b.Health && a.HealthReport == b.HealthReport
}

func sameNetwork(a, b *runtime.Container) bool {
	if (a.Listens == nil) != (b.Listens == nil) {
		return false // unknown ports differ from no ports
	}

	samePorts := slices.Equal(a.Listens, b.Listens) && slices.Equal(a.Unopened, b.Unopened)
	return samePorts && a.Address == b.Address && a.Network == b.Network && a.OnDefaultBridge == b.OnDefaultBridge
}
