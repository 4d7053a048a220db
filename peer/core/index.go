package core

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// index is the decoded table. It follows the replicated table record by record; applying a record
// twice, or an old one late, changes nothing.
type index struct {
	jobs      map[string]*record.Job
	guests    map[string][]string                              // the jobs that use the network of another one, by its name; sorted
	unread    map[string]unread                                // jobs whose latest record cannot be read
	slots     map[string]map[record.SlotKey]*record.Assignment // by job name, of all lives that the table keeps
	mine      map[record.SlotKey]*record.Assignment            // the slots that involve this node; a World must not read it
	displaced map[record.SlotKey]*record.Assignment            // see Local.Displaced; nor this
	homes     map[record.PinKey]*record.Pin
	copies    map[record.VolumeKey]*record.Volume // of named volumes, also removed ones
	volumes   map[string][]*record.Volume         // those that are not removed, by name; the one that tasks use comes first. The lists never change
	secrets   map[string]*record.Secret           // by name, also removed ones
	tokens    map[string]*record.Token            // for the API, by name, also removed ones
	runs      map[string]*record.Runs             // by job, also removed ones
	members   map[api.NodeID]*record.Member
	forgotten map[api.NodeID]bool // former members whose removal has left the table too
	versions  versions
	overruled map[string]*record.Job // by job: writes of users that are to be repeated, see repeatWrites
	self      api.NodeID             // the node that looks at this table
	started   time.Time              // when it did
	zones     record.Zones
	promises  uint64 // rises whenever a record changes that may say what this node has promised
	log       logrus.FieldLogger
	owned     owned // see own: all writes to the maps above go through that
}

// unread is a job whose latest record cannot be read, because it is malformed or a later release
// wrote it. This node decides nothing about the job and leaves its containers alone. If it could
// read the version before, and that has the same life, it still looks after its own tasks by that
// version.
type unread struct {
	stamp gossip.Stamp
	value []byte
	why   error
}

func newIndex(self api.NodeID, started time.Time, zones record.Zones, log logrus.FieldLogger) *index {
	o := owned{}
	return &index{
		owned:   o,
		self:    self,
		started: started, zones: zones,
		jobs:      map[string]*record.Job{},
		guests:    map[string][]string{},
		unread:    map[string]unread{},
		slots:     map[string]map[record.SlotKey]*record.Assignment{},
		mine:      map[record.SlotKey]*record.Assignment{},
		displaced: map[record.SlotKey]*record.Assignment{},
		homes:     map[record.PinKey]*record.Pin{},
		copies:    map[record.VolumeKey]*record.Volume{},
		volumes:   map[string][]*record.Volume{},
		secrets:   map[string]*record.Secret{},
		tokens:    map[string]*record.Token{},
		runs:      map[string]*record.Runs{},
		members:   map[api.NodeID]*record.Member{},
		forgotten: map[api.NodeID]bool{},
		overruled: map[string]*record.Job{},
		versions:  versions{of: map[string][]version{}, changed: map[string]bool{}, owned: o},
		log:       log,
	}
}

// canRead reports whether the latest record of a job can be read.
func (x *index) canRead(job string) bool {
	_, unread := x.unread[job]
	return !unread
}

// apply takes in one record, which has changed at that time, and reports whether it is news. A record that cannot be read does no
// harm: the table keeps it and passes it on, and the index keeps what its key and stamp say.
func (x *index) apply(r gossip.Record, at time.Time) (news bool) {
	var err error
	switch {
	case strings.HasPrefix(r.Key, record.JobPrefix):
		if news, err = x.applyJob(r); (news || err != nil) && len(x.slots[strings.TrimPrefix(r.Key, record.JobPrefix)]) > 0 {
			x.promises++
		}
	case strings.HasPrefix(r.Key, "a/"):
		if k, err := record.ParseSlotKey(r.Key); err == nil { // most records come twice, and decoding takes long
			if old := x.slots[k.Job][k]; old != nil && old.Stamp.Compare(r.Stamp) >= 0 {
				return false
			}
		}
		var a *record.Assignment
		if a, err = record.DecodeAssignment(r); err != nil {
			a = record.UnreadableSlot(r, err)
		}
		if a == nil {
			return false
		}
		if a.SeenAt = at; !x.applySlot(a) {
			return false
		}
		news = true
	case strings.HasPrefix(r.Key, "h/"):
		var h *record.Pin
		if h, err = record.DecodePin(r); err != nil {
			break
		}
		if old := x.homes[h.Key]; old != nil && old.Stamp.Compare(h.Stamp) >= 0 {
			return false
		}
		own(x.owned, &x.homes)[h.Key], news = h, true
	case strings.HasPrefix(r.Key, record.VolumePrefix):
		var v *record.Volume
		if v, err = record.DecodeVolume(r); err != nil {
			break
		}
		if old := x.copies[v.Key]; old != nil && old.Stamp.Compare(v.Stamp) >= 0 {
			return false
		}
		x.setCopy(v.Key, v)
		news = true
	case strings.HasPrefix(r.Key, record.SecretPrefix):
		news, err = x.applySecret(r)
	case strings.HasPrefix(r.Key, record.TokenPrefix):
		news, err = x.applyToken(r)
	case strings.HasPrefix(r.Key, record.RunsPrefix):
		news, err = x.applyRuns(r)
	case strings.HasPrefix(r.Key, "m/"):
		var m *record.Member
		if m, err = record.DecodeMember(r); err != nil {
			m = record.UnreadableMember(r)
		}
		if m == nil {
			break
		}
		if old := x.members[m.ID]; old != nil && old.Stamp.Compare(m.Stamp) >= 0 {
			return false
		}
		own(x.owned, &x.members)[m.ID], news = m, true
		delete(own(x.owned, &x.forgotten), m.ID)
	}
	if err != nil {
		x.log.WithError(err).Warn("cannot read a record: keeping it and passing it on, but not acting on it")
	}
	return news
}

func (x *index) applyJob(r gossip.Record) (news bool, err error) {
	name := strings.TrimPrefix(r.Key, record.JobPrefix)
	old := x.jobs[name]
	if old != nil && old.Stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	if u, ok := x.unread[name]; ok && u.stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	j, err := record.DecodeJob(r, x.zones)
	if err != nil {
		own(x.owned, &x.unread)[name] = unread{r.Stamp, slices.Clone(r.Value), err}
		if old != nil && old.Stamp.Major != r.Stamp.Major {
			x.setJob(name, nil) // that life is over, whatever has followed it
		}
		return false, err
	}
	if record.Conflicting(old, j) {
		x.log.WithField("job", name).WithField("lost", x.writerOf(old.Stamp)).WithField("won", x.writerOf(j.Stamp)).
			Warn("job.conflict: two nodes changed the job at the same time; one of the changes is void")
	}
	if j.Overrules(old) {
		own(x.owned, &x.overruled)[name] = old
	}
	x.versions.add(old, j)
	delete(own(x.owned, &x.unread), name)
	x.setJob(name, j)
	return true, nil
}

// setJob replaces a job, or forgets it if j is nil.
func (x *index) setJob(name string, j *record.Job) {
	jobs := own(x.owned, &x.jobs)
	if old := jobs[name]; old != nil && old.Spec.NetworkOf() != "" {
		of, guests := old.Spec.NetworkOf(), own(x.owned, &x.guests)
		guests[of] = slices.DeleteFunc(slices.Clone(guests[of]), func(o string) bool { return o == name })
		if len(guests[of]) == 0 {
			delete(guests, of)
		}
	}
	delete(jobs, name)
	if j == nil {
		return
	}
	jobs[name] = j
	if of := j.Spec.NetworkOf(); of != "" && !j.Removed {
		guests := own(x.owned, &x.guests)
		guests[of] = append(slices.Clone(guests[of]), name)
		slices.Sort(guests[of])
	}
}

func (x *index) job(name string) *record.Job { return x.jobs[name] }

// guestsOf lists the jobs that use the network of another one, by name.
func (x *index) guestsOf(name string) (jobs []*record.Job) {
	for _, guest := range x.guests[name] {
		jobs = append(jobs, x.jobs[guest])
	}
	return jobs
}

// writerOf returns the name of the node that wrote a record, or its short id.
func (x *index) writerOf(s gossip.Stamp) string {
	id := record.WriterID(s)
	if m := x.members[id]; m != nil && m.Name != "" {
		return m.Name
	}
	return id.Short()
}

func (x *index) applySlot(a *record.Assignment) (news bool) {
	old := x.slots[a.Key.Job][a.Key]
	if old != nil && old.Stamp.Compare(a.Stamp) >= 0 {
		return false
	}
	x.noteDisplaced(old, a)
	if x.slotsOf(a.Key.Job)[a.Key] = a; a.Involves(x.self) || old != nil && old.Involves(x.self) {
		x.promises++
		delete(x.mine, a.Key)
	}
	if a.Involves(x.self) {
		x.mine[a.Key] = a
	}
	return true
}

// slotsOf returns the slots of a job, to be changed.
func (x *index) slotsOf(job string) map[record.SlotKey]*record.Assignment {
	all := own(x.owned, &x.slots)
	switch {
	case all[job] == nil:
		all[job] = map[record.SlotKey]*record.Assignment{}
	case !x.owned[job]:
		all[job] = maps.Clone(all[job])
	}
	x.owned[job] = true
	return all[job]
}

// drop forgets a key that has left the table.
func (x *index) drop(key string) {
	x.promises++
	switch {
	case strings.HasPrefix(key, record.JobPrefix):
		x.setJob(strings.TrimPrefix(key, record.JobPrefix), nil)
		delete(own(x.owned, &x.unread), strings.TrimPrefix(key, record.JobPrefix))
	case strings.HasPrefix(key, "m/"):
		id := api.NodeID(strings.TrimPrefix(key, "m/"))
		delete(own(x.owned, &x.members), id)
		own(x.owned, &x.forgotten)[id] = true
	case strings.HasPrefix(key, "h/"):
		if k, err := record.ParsePinKey(key); err == nil {
			delete(own(x.owned, &x.homes), k)
		}
	case strings.HasPrefix(key, record.VolumePrefix):
		if k, err := record.ParseVolumeKey(key); err == nil {
			x.setCopy(k, nil)
		}
	case strings.HasPrefix(key, record.SecretPrefix):
		delete(own(x.owned, &x.secrets), strings.TrimPrefix(key, record.SecretPrefix))
	case strings.HasPrefix(key, record.TokenPrefix):
		delete(own(x.owned, &x.tokens), strings.TrimPrefix(key, record.TokenPrefix))
	case strings.HasPrefix(key, record.RunsPrefix):
		delete(own(x.owned, &x.runs), strings.TrimPrefix(key, record.RunsPrefix))
	default:
		k, err := record.ParseSlotKey(key)
		if err != nil {
			return
		}
		delete(x.mine, k)
		if delete(x.slotsOf(k.Job), k); len(x.slots[k.Job]) == 0 {
			delete(x.slots, k.Job)
		}
	}
}

// slot returns the record of a slot, also of an earlier run of its job, or nil.
func (x *index) slot(k record.SlotKey) *record.Assignment {
	if a := x.slots[k.Job][k]; a != nil || len(x.runs) == 0 {
		return a
	}
	return x.ofRun(k)
}

// changedAt returns when this node last saw the record of a slot change, or else when it started.
func (x *index) changedAt(k record.SlotKey) time.Time {
	if a := x.slot(k); a != nil && !a.SeenAt.IsZero() {
		return a.SeenAt
	}
	return x.started
}

func (x *index) home(k record.PinKey) *record.Pin { return x.homes[k] }

func (x *index) volume(k record.VolumeKey) *record.Volume { return x.copies[k] }

// copiesOf lists the copies of a volume that are not removed, first that which tasks use.
func (x *index) copiesOf(name string) []*record.Volume { return x.volumes[name] }

// setCopy replaces a copy of a volume, or forgets it if v is nil.
func (x *index) setCopy(k record.VolumeKey, v *record.Volume) {
	copies, volumes := own(x.owned, &x.copies), own(x.owned, &x.volumes)
	delete(copies, k)
	left := slices.DeleteFunc(slices.Clone(volumes[k.Name]), func(o *record.Volume) bool { return o.Key == k })
	if v != nil {
		copies[k] = v
		if !v.Removed {
			left = append(left, v)
			slices.SortFunc(left, record.PrimaryFirst)
		}
	}
	if volumes[k.Name] = left; len(left) == 0 {
		delete(volumes, k.Name)
	}
}

// sortedJobs lists the jobs that are not removed, by name.
func (x *index) sortedJobs() []*record.Job {
	out := make([]*record.Job, 0, len(x.jobs))
	for _, j := range x.jobs {
		if !j.Removed {
			out = append(out, j)
		}
	}
	slices.SortFunc(out, record.ByName)
	return out
}
