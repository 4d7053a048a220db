package index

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

// Index is the decoded table. It follows the replicated table record by record; applying a record
// twice, or an old one late, changes nothing.
type Index struct {
	Jobs        map[string]*record.Job
	Sidecars    map[string][]string                              // the jobs that use the network of another one, by its name; sorted
	Unreadable  map[string]UnreadableJob                         // jobs whose latest record cannot be read
	Slots       map[string]map[record.SlotKey]*record.Assignment // by job name, of all lives that the table keeps
	Mine        map[record.SlotKey]*record.Assignment            // the slots that involve this node; a World must not read it
	Displaced   map[record.SlotKey]*record.Assignment            // see Local.Displaced; nor this
	Pins        map[record.PinKey]*record.Pin
	Records     map[record.VolumeKey]*record.Volume // of named volumes, also removed ones
	Volumes     map[string][]*record.Volume         // those that are not removed, by name; the one that tasks use comes first. The lists never change
	Secrets     map[string]*record.Secret           // by name, also removed ones
	Tokens      map[string]*record.Token            // for the API, by name, also removed ones
	Runs        map[string]*record.Runs             // by job, also removed ones
	Members     map[api.NodeID]*record.Member
	Forgotten   map[api.NodeID]bool // former members whose removal has left the table too
	Versions    versions
	Overruled   map[string]*record.Job // by job: writes of users that are to be repeated, see repeatWrites
	self        api.NodeID             // the node that looks at this table
	started     time.Time              // when it did
	zones       record.Zones
	Commitments uint64 // rises whenever a record changes that may say what this node has promised
	log         logrus.FieldLogger
	Owned       Owned // see own: all writes to the maps above go through that
}

// UnreadableJob is a job whose latest record cannot be read, because it is malformed or a later release
// wrote it. This node decides nothing about the job and leaves its containers alone. If it could
// read the version before, and that has the same life, it still looks after its own tasks by that
// version.
type UnreadableJob struct {
	Stamp gossip.Stamp
	Value []byte
	Why   error
}

func New(self api.NodeID, started time.Time, zones record.Zones, log logrus.FieldLogger) *Index {
	o := Owned{}
	return &Index{
		Owned:   o,
		self:    self,
		started: started, zones: zones,
		Jobs:       map[string]*record.Job{},
		Sidecars:   map[string][]string{},
		Unreadable: map[string]UnreadableJob{},
		Slots:      map[string]map[record.SlotKey]*record.Assignment{},
		Mine:       map[record.SlotKey]*record.Assignment{},
		Displaced:  map[record.SlotKey]*record.Assignment{},
		Pins:       map[record.PinKey]*record.Pin{},
		Records:    map[record.VolumeKey]*record.Volume{},
		Volumes:    map[string][]*record.Volume{},
		Secrets:    map[string]*record.Secret{},
		Tokens:     map[string]*record.Token{},
		Runs:       map[string]*record.Runs{},
		Members:    map[api.NodeID]*record.Member{},
		Forgotten:  map[api.NodeID]bool{},
		Overruled:  map[string]*record.Job{},
		Versions:   versions{Of: map[string][]Version{}, Changed: map[string]bool{}, owned: o},
		log:        log,
	}
}

// CanRead reports whether the latest record of a job can be read.
func (x *Index) CanRead(job string) bool {
	_, unread := x.Unreadable[job]
	return !unread
}

// Apply takes in one record, which has changed at that time, and reports whether it is news. A record that cannot be read does no
// harm: the table keeps it and passes it on, and the index keeps what its key and stamp say.
func (x *Index) Apply(r gossip.Record, at time.Time) (news bool) {
	var err error
	switch {
	case strings.HasPrefix(r.Key, record.JobPrefix):
		if news, err = x.applyJob(r); (news || err != nil) && len(x.Slots[strings.TrimPrefix(r.Key, record.JobPrefix)]) > 0 {
			x.Commitments++
		}
	case strings.HasPrefix(r.Key, "a/"):
		if k, err := record.ParseSlotKey(r.Key); err == nil { // most records come twice, and decoding takes long
			if old := x.Slots[k.Job][k]; old != nil && old.Stamp.Compare(r.Stamp) >= 0 {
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
		if old := x.Pins[h.Key]; old != nil && old.Stamp.Compare(h.Stamp) >= 0 {
			return false
		}
		Own(x.Owned, &x.Pins)[h.Key], news = h, true
	case strings.HasPrefix(r.Key, record.VolumePrefix):
		var v *record.Volume
		if v, err = record.DecodeVolume(r); err != nil {
			break
		}
		if old := x.Records[v.Key]; old != nil && old.Stamp.Compare(v.Stamp) >= 0 {
			return false
		}
		x.setVolume(v.Key, v)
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
		if old := x.Members[m.ID]; old != nil && old.Stamp.Compare(m.Stamp) >= 0 {
			return false
		}
		Own(x.Owned, &x.Members)[m.ID], news = m, true
		delete(Own(x.Owned, &x.Forgotten), m.ID)
	}
	if err != nil {
		x.log.WithError(err).Warn("cannot read a record: keeping it and passing it on, but not acting on it")
	}
	return news
}

func (x *Index) applyJob(r gossip.Record) (news bool, err error) {
	name := strings.TrimPrefix(r.Key, record.JobPrefix)
	old := x.Jobs[name]
	if old != nil && old.Stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	if u, ok := x.Unreadable[name]; ok && u.Stamp.Compare(r.Stamp) >= 0 {
		return false, nil
	}
	j, err := record.DecodeJob(r, x.zones)
	if err != nil {
		Own(x.Owned, &x.Unreadable)[name] = UnreadableJob{r.Stamp, slices.Clone(r.Value), err}
		if old != nil && old.Stamp.Major != r.Stamp.Major {
			x.setJob(name, nil) // that life is over, whatever has followed it
		}
		return false, err
	}
	if record.Conflicting(old, j) {
		x.log.WithField("job", name).WithField("lost", x.WriterOf(old.Stamp)).WithField("won", x.WriterOf(j.Stamp)).
			Warn("job.conflict: two nodes changed the job at the same time; one of the changes is void")
	}
	if j.Overrules(old) {
		Own(x.Owned, &x.Overruled)[name] = old
	}
	x.Versions.add(old, j)
	delete(Own(x.Owned, &x.Unreadable), name)
	x.setJob(name, j)
	return true, nil
}

// setJob replaces a job, or forgets it if j is nil.
func (x *Index) setJob(name string, j *record.Job) {
	jobs := Own(x.Owned, &x.Jobs)
	if old := jobs[name]; old != nil && old.Spec.NetworkOf() != "" {
		of, guests := old.Spec.NetworkOf(), Own(x.Owned, &x.Sidecars)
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
		guests := Own(x.Owned, &x.Sidecars)
		guests[of] = append(slices.Clone(guests[of]), name)
		slices.Sort(guests[of])
	}
}

func (x *Index) Job(name string) *record.Job { return x.Jobs[name] }

// SidecarsOf lists the jobs that use the network of another one, by name.
func (x *Index) SidecarsOf(name string) (jobs []*record.Job) {
	for _, guest := range x.Sidecars[name] {
		jobs = append(jobs, x.Jobs[guest])
	}
	return jobs
}

// WriterOf returns the name of the node that wrote a record, or its short id.
func (x *Index) WriterOf(s gossip.Stamp) string {
	id := record.WriterID(s)
	if m := x.Members[id]; m != nil && m.Name != "" {
		return m.Name
	}
	return id.Short()
}

func (x *Index) applySlot(a *record.Assignment) (news bool) {
	old := x.Slots[a.Key.Job][a.Key]
	if old != nil && old.Stamp.Compare(a.Stamp) >= 0 {
		return false
	}
	x.noteDisplaced(old, a)
	if x.slotsOf(a.Key.Job)[a.Key] = a; a.Involves(x.self) || old != nil && old.Involves(x.self) {
		x.Commitments++
		delete(x.Mine, a.Key)
	}
	if a.Involves(x.self) {
		x.Mine[a.Key] = a
	}
	return true
}

// slotsOf returns the slots of a job, to be changed.
func (x *Index) slotsOf(job string) map[record.SlotKey]*record.Assignment {
	all := Own(x.Owned, &x.Slots)
	switch {
	case all[job] == nil:
		all[job] = map[record.SlotKey]*record.Assignment{}
	case !x.Owned[job]:
		all[job] = maps.Clone(all[job])
	}
	x.Owned[job] = true
	return all[job]
}

// Drop forgets a key that has left the table.
func (x *Index) Drop(key string) {
	x.Commitments++
	switch {
	case strings.HasPrefix(key, record.JobPrefix):
		x.setJob(strings.TrimPrefix(key, record.JobPrefix), nil)
		delete(Own(x.Owned, &x.Unreadable), strings.TrimPrefix(key, record.JobPrefix))
	case strings.HasPrefix(key, "m/"):
		id := api.NodeID(strings.TrimPrefix(key, "m/"))
		delete(Own(x.Owned, &x.Members), id)
		Own(x.Owned, &x.Forgotten)[id] = true
	case strings.HasPrefix(key, "h/"):
		if k, err := record.ParsePinKey(key); err == nil {
			delete(Own(x.Owned, &x.Pins), k)
		}
	case strings.HasPrefix(key, record.VolumePrefix):
		if k, err := record.ParseVolumeKey(key); err == nil {
			x.setVolume(k, nil)
		}
	case strings.HasPrefix(key, record.SecretPrefix):
		delete(Own(x.Owned, &x.Secrets), strings.TrimPrefix(key, record.SecretPrefix))
	case strings.HasPrefix(key, record.TokenPrefix):
		delete(Own(x.Owned, &x.Tokens), strings.TrimPrefix(key, record.TokenPrefix))
	case strings.HasPrefix(key, record.RunsPrefix):
		delete(Own(x.Owned, &x.Runs), strings.TrimPrefix(key, record.RunsPrefix))
	default:
		k, err := record.ParseSlotKey(key)
		if err != nil {
			return
		}
		delete(x.Mine, k)
		if delete(x.slotsOf(k.Job), k); len(x.Slots[k.Job]) == 0 {
			delete(x.Slots, k.Job)
		}
	}
}

// Slot returns the record of a slot, also of an earlier run of its job, or nil.
func (x *Index) Slot(k record.SlotKey) *record.Assignment {
	if a := x.Slots[k.Job][k]; a != nil || len(x.Runs) == 0 {
		return a
	}
	return x.ofRun(k)
}

// ChangedAt returns when this node last saw the record of a slot change, or else when it started.
func (x *Index) ChangedAt(k record.SlotKey) time.Time {
	if a := x.Slot(k); a != nil && !a.SeenAt.IsZero() {
		return a.SeenAt
	}
	return x.started
}

func (x *Index) Pin(k record.PinKey) *record.Pin { return x.Pins[k] }

func (x *Index) Volume(k record.VolumeKey) *record.Volume { return x.Records[k] }

// VolumesNamed lists the copies of a volume that are not removed, first that which tasks use.
func (x *Index) VolumesNamed(name string) []*record.Volume { return x.Volumes[name] }

// setVolume replaces a copy of a volume, or forgets it if v is nil.
func (x *Index) setVolume(k record.VolumeKey, v *record.Volume) {
	copies, volumes := Own(x.Owned, &x.Records), Own(x.Owned, &x.Volumes)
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

// SortedJobs lists the jobs that are not removed, by name.
func (x *Index) SortedJobs() []*record.Job {
	out := make([]*record.Job, 0, len(x.Jobs))
	for _, j := range x.Jobs {
		if !j.Removed {
			out = append(out, j)
		}
	}
	slices.SortFunc(out, record.ByName)
	return out
}
