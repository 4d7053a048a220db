package change

import (
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// checkPermitted returns a Forbidden error if the requesting token may not make the change. The old version is nil for a new
// job.
func (e *Editor) checkPermitted(ch Change, old *record.Job, next *api.Job) error {
	token := ch.By
	if !isRestricted(token) {
		return nil
	}

	if ch.spec != nil {
		if err := e.checkSpecPermitted(ch, next); err != nil {
			return err
		}
	} else if jobExists(old) {
		// Stop, restart, scale and remove send no spec. They only need access to the job's project.
		if err := token.MayHave(old.Spec); err != nil {
			return err
		}
	}

	// Enlarging a job that has a priority needs a permission of its own.
	return checkGrowth(*token, old, next)
}

// checkStartPermitted calls [rights.Cluster.CheckStart] if a token's write lets an existing job run on nodes where it does not run now.
func (e *Editor) checkStartPermitted(ch Change, old, next *record.Job) error {
	if !isRestricted(ch.By) || !jobExists(old) || !next.ShouldRun() {
		return nil
	}

	// A token may always start a job as an admin wrote it.
	starts := !old.ShouldRun() && limitingToken(ch, old, next) != nil
	grows := next.Spec.MaxTasks() > max(old.Spec.MaxTasks(), 1)
	moves := next.Spec.Type != old.Spec.Type || !slices.Equal(next.Spec.Constraints, old.Spec.Constraints)
	if !starts && !grows && !moves {
		return nil
	}
	return e.Index.Rights().CheckStart(*ch.By, &next.Spec)
}

// checkAwaitsNoForeignPort returns a Forbidden error if a token's write makes tasks wait for another project's host port, which they
// would take as soon as its holder restarts. Tasks that already wait may continue to.
func (e *Editor) checkAwaitsNoForeignPort(ch Change, old, next *record.Job, now time.Time) error {
	if !isRestricted(ch.By) || !next.ShouldRun() || len(next.Spec.HostPorts()) == 0 {
		return nil
	}

	w := e.World(now)
	waiting, holder := w.TasksAwaitingForeignPort(*ch.By, next)

	// A token may always start a job as an admin wrote it.
	allowed := 0
	keepsPorts := jobExists(old) && slices.Equal(old.Spec.HostPorts(), next.Spec.HostPorts())
	if keepsPorts && (old.ShouldRun() || limitingToken(ch, old, next) == nil) {
		allowed, _ = w.TasksAwaitingForeignPort(*ch.By, old)
	}
	if waiting <= allowed {
		return nil
	}
	return api.Errorf(api.Forbidden, "job %s already publishes a host port of job %s on a node that both need, and token %s is limited to %s",
		holder, next.Spec.Name, ch.By.Name, strings.Join(ch.By.Projects, ", ")).
		WithHint("choose another port or node, or ask an admin to make this change")
}

// isRestricted reports whether the token's permissions are limited. Admins and orch itself (nil) may do anything.
func isRestricted(token *api.Token) bool {
	return token != nil && token.Role != api.AdminRole
}

// checkSpecPermitted returns a Forbidden error if the spec uses anything that the requesting token may not use.
func (e *Editor) checkSpecPermitted(ch Change, spec *api.Job) error {
	cluster := e.Index.Rights()
	cluster.OwnPorts = e.OwnPorts
	cluster.History = e.Index.RestorableSpecs(spec.Project(), spec.Name)
	for _, volume := range ch.UnrecordedVolumes {
		// A volume without a record was created outside orch. If it has a record by now, a task has just created it.
		if !e.Index.KnowsVolume(volume) {
			cluster.Volumes[volume] = rights.Volume{Foreign: true}
		}
	}

	token := *ch.By
	if err := cluster.CheckStore(token, *spec); err != nil {
		return err
	}
	return e.checkSecretVersions(cluster, token, spec)
}

// checkGrowth calls [rights.CheckGrowth] if both the job and its new spec exist.
func checkGrowth(token api.Token, old *record.Job, next *api.Job) error {
	if !jobExists(old) || next == nil {
		return nil
	}
	return rights.CheckGrowth(token, &old.Spec, next)
}

// requestedSpec returns the spec that the job would have after the change, except that the image digest is not resolved
// yet. It returns nil if the request has no spec.
func (ch Change) requestedSpec(old *record.Job) *api.Job {
	if ch.spec == nil || !jobExists(old) {
		return ch.spec
	}
	spec := ch.Options.Replacing(old.Spec, *ch.spec)
	spec.Digest = old.Spec.Digest
	spec.Schedule = record.NormalizeSchedule(spec.Schedule)
	return &spec
}

// sign records in the job's Keys which token wrote this version, replacing any earlier signature.
func sign(job *record.Job, token *api.Token) {
	job.Keys = keysWithoutPrefix(job.Keys, record.SignaturePrefix)
	if token == nil || token.Name == "" {
		return
	}

	// The signature goes first, because record.Conflicting compares the last entry.
	signature := record.SignatureOf(job.Stamp, token.Name)
	others := lastN(job.Keys, record.MaxUsedKeys-1)
	job.Keys = append([]record.UsedKey{signature}, others...)
}

// keysWithoutPrefix returns a copy of the keys that omits those with the given prefix.
func keysWithoutPrefix(keys []record.UsedKey, prefix string) []record.UsedKey {
	return slices.DeleteFunc(slices.Clone(keys), func(entry record.UsedKey) bool {
		return strings.HasPrefix(entry.Key, prefix)
	})
}

// lastN returns the last n items, or all items if there are fewer.
func lastN[T any](items []T, n int) []T {
	if len(items) <= n {
		return items
	}
	return items[len(items)-n:]
}

// recordTokenLimits stores the name and permissions of the API token that limits the job. Nothing is stored for an admin.
// The entry shares the list job.Keys with the idempotency keys; see [record.ConfinementPrefix].
func recordTokenLimits(job *record.Job, ch Change, old *record.Job) {
	token := limitingToken(ch, old, job)
	job.Keys = keysWithoutPrefix(job.Keys, record.ConfinementPrefix)
	if !isRestricted(token) {
		return
	}

	// Make room in a full list. Entry 0 may name the job's author, so drop entry 1 instead (see sign).
	if len(job.Keys) >= record.MaxUsedKeys {
		job.Keys = slices.Delete(job.Keys, 1, 2)
	}

	// The key must differ in each version, or record.Conflicting would mistake two versions for one retried request.
	versionKey := record.SignatureOf(job.Stamp, "").Key
	nameAndPermissions := append([]string{token.Name}, token.Allow...)
	entry := record.UsedKey{
		Key:     record.ConfinementPrefix + versionKey,
		Request: strings.Join(nameAndPermissions, " "),
	}
	job.Keys = append([]record.UsedKey{entry}, job.Keys...)
}

// limitingToken returns the API token whose permissions limit the job after a change. This is the last token that changed
// the spec, not counting scaling. For an admin's token, the result may be nil.
func limitingToken(ch Change, old, next *record.Job) *api.Token {
	var current *api.Token
	if jobExists(old) {
		current = old.LimitingToken()
	}

	if ch.spec == nil {
		return current // the request has no spec
	}
	if current == nil && !isRestricted(ch.By) {
		return nil // the job is unrestricted either way
	}
	if jobExists(old) && rights.OnlyScales(old.Spec, next.Spec) {
		return current
	}
	return ch.By
}
