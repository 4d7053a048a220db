package backup

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
)

// Founder is what [Rebuild] needs of the new cluster.
type Founder struct {
	Node api.NodeID                                         // its only member
	Seal func(name string, value []byte) record.SealedValue // seals with its secret
	Now  time.Time
}

// Rebuild returns the table of a new cluster with the jobs and secrets of b. It does no I/O, and does not change b. A record that it
// does not understand may be sealed with the old key, or make the new cluster act, so it is left out, and the report names it.
func Rebuild(b *Backup, f Founder) ([]gossip.Record, *Report, error) {
	r := &rebuild{
		Founder: f, keys: b.keys(), origin: record.Origin{Clusters: []string{b.Cluster()}, BackupAt: b.Time},
		jobs: map[string]*record.Job{}, versions: map[string]map[string]string{}, nodes: map[api.NodeID]string{},
		volumes: map[string][]*record.Volume{}, pins: map[record.PinKey]*record.Pin{},
	}
	for _, old := range slices.SortedFunc(slices.Values(b.Records), func(a, b gossip.Record) int { return strings.Compare(a.Key, b.Key) }) {
		if old.Removed {
			continue
		}
		if err := r.read(old); err != nil {
			r.report.LeftOut = append(r.report.LeftOut, fmt.Sprintf("%.100q: %v", old.Key, err))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.jobs)) {
		r.addJob(r.jobs[name])
	}
	r.addVolumes()
	r.addPins()
	r.add((&record.Member{ID: f.Node, Stamp: r.stamp()}).Record(f.Now)) // a node without one would wait for other members
	r.origin.Stamp = r.stamp()
	r.add(r.origin.Record(f.Now))

	slices.SortStableFunc(r.report.Bound, func(a, b Binding) int { return strings.Compare(a.Job, b.Job) })
	r.report.Images = slices.Compact(slices.Sorted(slices.Values(r.report.Images)))
	r.report.Unheld = slices.Compact(slices.Sorted(slices.Values(r.report.Unheld)))
	return r.out, &r.report, r.err
}

// rebuild is the state of one [Rebuild].
type rebuild struct {
	Founder
	keys   []identity.Secret // of the former cluster
	origin record.Origin

	// What the former cluster had.
	jobs    map[string]*record.Job
	nodes   map[api.NodeID]string // the names of the members
	volumes map[string][]*record.Volume
	pins    map[record.PinKey]*record.Pin
	slots   []*record.Assignment

	versions map[string]map[string]string // by secret, the new version for each old one; "" stands for the current one
	out      []gossip.Record
	report   Report
	err      error
}

// stamp returns the stamp of a record that is new in the cluster.
func (r *rebuild) stamp() gossip.Stamp {
	return record.Writer(string(r.Node) + ".restore").FirstStamp(uint64(r.Now.UnixMilli()))
}

// add adds the result of an encoder to the new table.
func (r *rebuild) add(next gossip.Record, err error) {
	r.out, r.err = append(r.out, next), cmp.Or(r.err, err, next.Check())
}

// read takes in one record of the former cluster. It names only the kinds that are restored together with others, or
// merely reported.
func (r *rebuild) read(old gossip.Record) error {
	switch record.PrefixOf(old.Key) {
	case record.JobPrefix:
		return r.readJob(old)
	case record.SecretPrefix:
		return r.addSecret(old)
	case record.TokenPrefix:
		return r.readToken(old)
	case record.VolumePrefix:
		v, err := record.DecodeVolume(old)
		if err == nil {
			r.volumes[v.Key.Name] = append(r.volumes[v.Key.Name], v)
		}
		return err
	case record.PinPrefix:
		pin, err := record.DecodePin(old)
		if err == nil {
			r.pins[pin.Key] = pin
		}
		return err
	case record.SlotPrefix:
		a, err := record.DecodeAssignment(old)
		if err == nil {
			r.slots = append(r.slots, a)
		}
		return err
	case record.MemberPrefix:
		if m, err := record.DecodeMember(old); err == nil { // only its name is of use
			r.nodes[m.ID] = m.Name
		}
		return nil
	case record.OriginKey:
		o, err := record.DecodeOrigin(old)
		if err == nil {
			r.origin.Clusters = append(r.origin.Clusters, o.Clusters...)
		}
		return err
	}
	return r.addDeclared(old)
}

// addDeclared adds what its [record.Kind] makes of a record that depends on no others.
func (r *rebuild) addDeclared(old gossip.Record) error {
	v, err := record.Restore(old, r.reseal, r.stamp())
	if v == nil {
		return err
	}
	if to, ok := v.(*record.Receiver); ok {
		r.report.Receivers = append(r.report.Receivers, to.Name)
	}
	if a, ok := v.(*record.Address); ok {
		r.report.Addresses = append(r.report.Addresses, a.IP.String())
	}
	if d, ok := v.(*record.Deployed); ok {
		if r.versions[d.Key.Secret] == nil {
			r.versions[d.Key.Secret] = map[string]string{}
		}
		r.versions[d.Key.Secret][d.Key.Version] = d.Key.Version
	}
	r.add(v.Record(r.Now))
	return nil
}

func (r *rebuild) readJob(old gossip.Record) error {
	j, err := record.ReadJob(old.Value)
	switch {
	case err != nil:
		return err
	case j.UnknownField != "":
		return fmt.Errorf("field %s requires a newer version of orch", j.UnknownField)
	case old.Key != record.JobKey(j.Spec.Name) || !api.ValidJobName(j.Spec.Name):
		return fmt.Errorf("unexpected job name %.80q", j.Spec.Name)
	}
	j.Spec, j.Stamp = j.Spec.Spec(), old.Stamp
	r.jobs[j.Spec.Name] = j
	return nil
}

func (r *rebuild) readToken(old gossip.Record) error {
	t, err := record.DecodeToken(old)
	if err != nil || t.Expired(r.Now) {
		return err
	}
	r.report.Tokens = append(r.report.Tokens, api.Token{Name: t.Name, Role: t.Role, Projects: t.Projects, Allow: t.Allow, Domains: t.Domains})
	return nil
}

// addSecret seals the values of a secret anew. Their versions are hashes under the cluster's key, so they change too, except
// for those of deployed values, which releases name.
func (r *rebuild) addSecret(old gossip.Record) error {
	s, err := record.DecodeSecret(old)
	if err != nil {
		return err
	}
	next := &record.Secret{Name: s.Name, UpdatedAt: s.UpdatedAt, Project: s.Project, FromDeploy: s.FromDeploy, SetAt: s.SetAt, Stamp: r.stamp()}
	versions := map[string]string{}
	maps.Copy(versions, r.versions[s.Name])
	for i, v := range s.Values {
		sealed, ok := r.reseal(s.Name, v)
		if !ok && i == 0 {
			return errors.New("no cluster key can decrypt this secret")
		}
		if ok { // else a job that names this earlier value gets the current one
			sealed.Version = cmp.Or(versions[v.Version], sealed.Version)
			sealed.Length = len(sealed.Sealed)
			next.Values, versions[v.Version] = append(next.Values, sealed), sealed.Version
		}
	}
	versions[""] = next.Version()
	r.versions[s.Name], r.report.Secrets = versions, append(r.report.Secrets, s.Name)
	r.add(next.Record(r.Now))
	return nil
}

// reseal is the [record.Sealer] from the keys of the former cluster to that of the new one.
func (r *rebuild) reseal(name string, v record.SealedValue) (record.SealedValue, bool) {
	for _, key := range r.keys {
		if value, err := key.Open(name, v); err == nil {
			return r.Seal(name, value), true
		}
	}
	return v, false
}

// addJob adds a stopped incarnation of the job old, which has never had a task.
func (r *rebuild) addJob(old *record.Job) {
	j := &record.Job{
		Spec: r.withNewVersions(old.Spec), Stopped: true, RestartSeq: old.RestartSeq, UpdatedAt: r.Now.UTC(), Rollback: old.Rollback,
		Timer: record.Timer{AwaitsFirstRun: old.Lifecycle().Scheduled}, DeployedSecrets: old.DeployedSecrets, Stamp: r.stamp(),
	}

	// The new cluster cannot tell that a service has worked, and its services start in any order.
	j.Spec.Labels = maps.Clone(j.Spec.Labels)
	delete(j.Spec.Labels, api.LabelTryOnce)

	j.Stamp.Minor, j.Hash = max(1, old.Version()), j.Spec.TemplateHash(j.RestartSeq)
	if old.Previous != nil {
		previous := r.withNewVersions(*old.Previous)
		previous.Template = previous.TemplateHash(j.RestartSeq)
		j.Previous = &previous
	}
	if j.Spec.Once() {
		j.Awarder = &record.Awarder{Node: r.Node, Joined: int64(r.stamp().Major)}
	}
	for _, k := range old.Keys {
		if strings.HasPrefix(k.Key, record.ConfinementPrefix) { // the job must not gain rights by a restore
			j.Keys = append(j.Keys, k)
		}
	}
	j.SetFormat()
	r.add(j.Record(r.Now))
	r.describeJob(&j.Spec)
}

// withNewVersions returns spec with the versions that the values of its secrets have in the new cluster.
func (r *rebuild) withNewVersions(spec api.Job) api.Job {
	spec.Secrets = slices.Clone(spec.Secrets)
	for i, f := range spec.Secrets {
		spec.Secrets[i].Version = cmp.Or(r.versions[f.Secret][f.Version], r.versions[f.Secret][""])
	}
	return spec
}

// describeJob adds a job to the report, with its images and the constraints that name a node.
func (r *rebuild) describeJob(spec *api.Job) {
	r.report.Jobs = append(r.report.Jobs, spec.Name)
	if spec.Image != "" && spec.Digest == "" {
		r.report.Images = append(r.report.Images, spec.Image)
	}
	for _, v := range spec.Volumes {
		if v.OfImage() && api.IsFilesImage(v.Source) {
			r.report.Images = append(r.report.Images, v.Source)
		}
	}
	if record.LifecycleOf(spec).Global && spec.Writes() || slices.ContainsFunc(spec.WrittenVolumes(), api.Volume.Anywhere) {
		r.report.Unheld = append(r.report.Unheld, spec.Name)
	}
	for _, c := range spec.Constraints {
		key, value, _ := strings.Cut(c, "==")
		switch strings.ToLower(strings.TrimSpace(key)) {
		case "node.id":
			r.bind(spec.Name, "constraint %s (%s)", c, r.nameOf(api.NodeID(strings.TrimSpace(value))))
		case "node.hostname", "node.name":
			r.bind(spec.Name, "constraint %s", c)
		}
	}
}

func (r *rebuild) bind(job, format string, args ...any) {
	r.report.Bound = append(r.report.Bound, Binding{job, fmt.Sprintf(format, args...)})
}

func (r *rebuild) nameOf(id api.NodeID) string { return cmp.Or(r.nodes[id], id.Short()) }
