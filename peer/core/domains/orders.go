package domains

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// The pauses keep a name within the limits of Let's Encrypt, which allows five failures an hour and five certificates a week.
const (
	// TryTime is the longest that one try may take.
	TryTime = 2 * time.Minute

	longestPause = 24 * time.Hour
	triesPerHour = 4
	stepIn       = 30 * time.Second // how long each rank waits for the one before
	longestRest  = 24 * time.Hour   // how long a new certificate is not due, whatever a clock or the authority says
	maxError     = 600              // bytes
)

// pauses are the times from one failed try to the next that Let's Encrypt suggests. The last one repeats.
var pauses = [...]time.Duration{time.Minute, 10 * time.Minute, 100 * time.Minute, longestPause}

// A Name is what decides about the certificate of one site that has it from the authority.
type Name struct {
	Site
	World *world.World
	// Account names the ACME account that follows from this node's secret of the cluster.
	Account string
	// Unreadable says that the present certificate cannot be opened, as when it was sealed with a secret that the cluster has forgotten.
	Unreadable bool
}

// Certificate returns the present certificate, which may have expired, or nil.
func (n Name) Certificate() *record.Certificate { return n.World.Index.Certificate(n.Name) }

// hasValid reports whether the name has a certificate that can be served and has not expired.
func (n Name) hasValid() bool {
	c := n.Certificate()
	return c != nil && n.World.Now.Before(c.NotAfter) && !n.Unreadable
}

// exposure identifies the latest removal of a member that may still have the keys of certificates, by the ACME account
// that the cluster had then. It returns "" if there was none. It also does while that account is still in use: until the
// cluster's secret has changed, the removed member could read the key of a new certificate too.
func (n Name) exposure() string {
	if exposed := n.World.Index.DomainSettings.Exposed; exposed != n.Account {
		return exposed
	}
	return ""
}

// Exposed reports whether a removed member has the key of the present certificate.
func (n Name) Exposed() bool {
	c := n.Certificate()
	return c != nil && n.exposure() != "" && c.Exposure != n.exposure()
}

// goal returns the Goal of the orders that count now.
func (n Name) goal() string {
	var present uint64
	if c := n.Certificate(); c != nil {
		present = c.Stamp.Major
	}
	s := n.World.Index.DomainSettings
	return fmt.Sprintf("%d %x", present, world.FNV1a(world.FNVOffset, Authority(n.World)+" "+s.AuthorityRoot+" "+n.exposure()))
}

// Order returns a copy of the tries for the next certificate. It has none if the record is about an earlier one.
func (n Name) Order() record.Order {
	if o := n.World.Index.Orders[n.Name]; o != nil && !o.Removed && o.Goal == n.goal() {
		return *o
	}
	return record.Order{Name: n.Name, Goal: n.goal()}
}

// dueAt returns from when on the name needs another certificate. That is the zero time if it does at once.
func (n Name) dueAt() time.Time {
	c := n.Certificate()
	unfit := c == nil || c.Authority != Authority(n.World) || n.Exposed() || n.Unreadable
	if unfit || n.Order().Asked {
		return time.Time{}
	}
	if rested := c.OrderedAt.Add(min(longestRest, c.Lifetime()/3)); rested.After(c.RenewAt) && !c.OrderedAt.After(n.World.Now) {
		return rested
	}
	return c.RenewAt
}

// NextTry returns when the next try is due. That is the zero time if it is at once.
func (n Name) NextTry() time.Time {
	o := n.Order()
	next := o.Next
	orphaned := o.By != "" && !n.World.Node(o.By).Alive
	clockWasAhead := next.Sub(n.World.Now) > longestPause+record.ClockLimit
	if orphaned || clockWasAhead {
		next = time.Time{}
	}
	return slices.MaxFunc([]time.Time{n.dueAt(), next, allowedAt(o, n.World.Now)}, time.Time.Compare)
}

// allowedAt returns from when on the limits of the authority allow another try.
func allowedAt(o record.Order, now time.Time) time.Time {
	if len(o.Recent) == triesPerHour && !o.Recent[0].After(now) && o.Recent[0].Add(time.Hour).After(o.Hold) {
		return o.Recent[0].Add(time.Hour)
	}
	return o.Hold
}

// IsDue reports whether some node should order a certificate now.
func (n Name) IsDue() bool { return n.Runs && !n.World.Now.Before(n.NextTry()) }

// ExpectsChallenge reports whether some node may be ordering a certificate for the name. That node's clock may be ahead of this one's.
func (n Name) ExpectsChallenge() bool {
	if alive, all := n.World.MembersAlive(); alive < all {
		return true // the other side of a partition may order without this node's knowledge
	}
	return n.Order().Tries > 0 || !n.World.Now.Add(time.Minute).Before(n.dueAt())
}

// Turn returns how many nodes come before this one for the next try, or -1 if it takes no turn. Each try passes the turn on, since a
// failure may be that of the node.
func (n Name) Turn() int {
	if !n.World.Clock.Usable() {
		return -1
	}
	return n.World.Duty(record.CertificatePrefix+n.Name, api.FormatFour).TurnAfter(n.Order().Tries)
}

// MayBegin reports whether this node should order now, given since when it has seen that an order is due.
func (n Name) MayBegin(dueSince time.Time) bool { return n.IsDue() && n.hasTurn(dueSince) }

// hasTurn reports whether the nodes before this one have had their time for something that has been due since then.
func (n Name) hasTurn(since time.Time) bool {
	turn := n.Turn()
	return turn >= 0 && n.World.Now.Sub(since) >= time.Duration(turn)*stepIn
}

// isUrgent reports whether the present certificate is in the last sixth of its lifetime.
func (n Name) isUrgent() bool {
	c := n.Certificate()
	return c != nil && c.NotAfter.Sub(n.World.Now) < c.Lifetime()/6
}

// stamped returns o as the next version of the name's record.
func (n Name) stamped(o record.Order, by record.Writer) *record.Order {
	o.Stamp = by.First(record.NextIncarnation(n.World.Now.UnixMilli(), n.World.Index.Orders[n.Name]))
	return &o
}

// Begin returns the record that this node begins a try.
func (n Name) Begin(by record.Writer) *record.Order {
	o, now := n.Order(), n.World.Now.UTC()
	o.Recent = append(slices.Clone(o.Recent[max(0, len(o.Recent)-triesPerHour+1):]), now)
	o.Tries++
	o.By = n.World.Self
	o.Next = now.Add(TryTime)
	return n.stamped(o, by)
}

// Abandon returns the record that the try of this node has ended without a result, as when its agent stops, or nil if it has none.
func (n Name) Abandon(by record.Writer) *record.Order {
	o := n.Order()
	if o.By != n.World.Self {
		return nil
	}
	o.By, o.Next = "", time.Time{}
	return n.stamped(o, by)
}

// A Failure is how a try has ended without a certificate.
type Failure struct {
	Error string
	Fault string    // why the name does not lead to the cluster, or ""
	Hold  time.Time // before which the authority wants no try; may be zero
	// Outage says that the authority was unavailable, and has not refused the name.
	Outage bool
}

// maxHold is the longest wait that an authority can ask for.
const maxHold = 7 * 24 * time.Hour

// Fail returns the record that the try of this node has failed, or nil if another certificate has come meanwhile.
func (n Name) Fail(f Failure, by record.Writer) *record.Order {
	o, now := n.Order(), n.World.Now.UTC()
	if o.Tries == 0 {
		return nil
	}

	o.By = ""
	o.Error = reason.Cut(f.Error, maxError)
	o.Fault = reason.Cut(f.Fault, maxError)
	o.Outages++
	if !f.Outage {
		o.Outages = 0
	}

	o.Next = now.Add(n.pause(o))
	o.Hold = f.Hold.UTC()
	if o.Hold.Sub(now) > maxHold {
		o.Hold = now.Add(maxHold)
	}
	return n.stamped(o, by)
}

// pause returns the time from the failure of o to the next try. An outage begins with the shortest pause, whatever has failed before it.
func (n Name) pause(o record.Order) time.Duration {
	failures := max(cmp.Or(o.Outages, o.Tries), 1)
	pause := pauses[min(failures, len(pauses))-1]
	if c := n.Certificate(); c != nil { // one that lasts a day gets ten tries in its last third
		return min(pause, max(c.Lifetime()/30, pauses[0]))
	}
	return pause
}

// Waits reports whether a try has failed, and the next one is not due yet.
func (n Name) Waits() bool {
	o := n.Order()
	return n.Runs && o.Error != "" && o.By == "" && !n.IsDue()
}

// Checked returns the record of what a check of the name has found while it waits, or nil if that is known. When the name begins to lead
// to the cluster, the pause ends.
func (n Name) Checked(fault string, by record.Writer) *record.Order {
	o := n.Order()
	fault = reason.Cut(fault, maxError)
	if !n.Waits() || fault == o.Fault {
		return nil
	}
	o.Fault = fault
	if fault == "" {
		o.Next = time.Time{}
	}
	return n.stamped(o, by)
}

// isFresh reports whether Let's Encrypt has issued the present certificate so recently that another one each time would exceed its limit.
func (n Name) isFresh() bool {
	c, now := n.Certificate(), n.World.Now
	return c != nil && isProduction(c.Authority) && now.Before(n.dueAt()) && now.Sub(c.OrderedAt).Abs() < 48*time.Hour
}

// Renew returns the record that a user wants a new certificate now, or nil if a try is under way.
func (n Name) Renew(by record.Writer) (*record.Order, error) {
	o := n.Order()
	at := allowedAt(o, n.World.Now)
	switch {
	case n.Source != api.SourceAuthority:
		return nil, api.Errorf(api.Invalid, "cannot order a certificate for %s: its certificate source is %s", n.Name, n.Source)
	case !n.Runs:
		return nil, api.Errorf(api.Invalid, "cannot order a certificate for %s: %s", n.Name, reason.New(reason.DomainStopped))
	case o.By != "" && !n.IsDue():
		return nil, nil
	case at.After(n.World.Now):
		return nil, api.Errorf(api.Invalid, "the certificate authority's rate limit blocks orders for %s until %s", n.Name, timestamp(at)).
			WithHint("orch retries automatically")
	case n.isFresh():
		return nil, api.Errorf(api.Invalid, "%s has a valid certificate from %s, and Let's Encrypt issues only five per name per week",
			n.Name, timestamp(n.Certificate().OrderedAt)).WithHint("try again when the certificate is two days old")
	}

	o.Asked = true
	o.Next = time.Time{}
	o.Error = ""
	o.Fault = ""
	return n.stamped(o, by), nil
}

// Issued returns the record of the certificate c, which has Sealed, its times, Issuer and Authority. It is due after two thirds of its
// lifetime, until the authority names another time. It returns nil if the cluster has left the authority of c during the order, and has a
// valid certificate.
func (n Name) Issued(c record.Certificate, by record.Writer) *record.Certificate {
	if c.Authority != Authority(n.World) && n.hasValid() {
		return nil
	}

	c.Name = n.Name
	c.Exposure = n.exposure()
	c.OrderedAt = n.World.Now.UTC()
	c.RenewAt = c.NotBefore.Add(c.Lifetime() / 3 * 2)
	c.Stamp = by.First(record.NextIncarnation(max(c.NotBefore.UnixMilli(), 1), n.World.Index.Certificates[n.Name]))
	return &c
}

// Unused returns the tombstones of the records about names that no job has, once their certificates have expired. Only one node
// returns any.
func Unused(w *world.World, sites []Site, by record.Writer) (out []gossip.Record, err error) {
	duty := w.Duty(record.CertificatePrefix, api.FormatFour)
	trustsClock := w.Clock == world.ClockRight || !duty.IsShared()
	if !duty.IsFirst() || !trustsClock || len(w.Index.Unreadable) > 0 {
		return nil, nil
	}

	unused := func(name string) bool {
		_, has := Find(sites, name)
		c := w.Index.Certificate(name)
		return !has && (c == nil || c.NotAfter.Before(w.Now))
	}
	add := func(r gossip.Record, failed error) { out, err = append(out, r), cmp.Or(err, failed) }

	for name, c := range w.Index.Certificates {
		if !c.Removed && unused(name) {
			add((&record.Certificate{Name: name, Removed: true, Stamp: by.Removal(c.Stamp)}).Record(w.Now))
		}
	}

	for name, o := range w.Index.Orders {
		written := time.UnixMilli(int64(o.Stamp.Major)) // a job that is made anew must not get around the limits
		if !o.Removed && unused(name) && w.Now.Sub(written) > longestPause && w.Now.After(o.Hold) {
			add((&record.Order{Name: name, Removed: true, Stamp: by.Removal(o.Stamp)}).Record(w.Now))
		}
	}
	return out, err
}

// Find returns the site of that name among sites, which are sorted.
func Find(sites []Site, name string) (Site, bool) {
	at, found := slices.BinarySearchFunc(sites, name, func(s Site, name string) int { return cmp.Compare(s.Name, name) })
	if !found {
		return Site{}, false
	}
	return sites[at], true
}

// Settings returns the record of the settings after edit has changed a copy of them.
func Settings(w *world.World, edit func(*record.DomainSettings), by record.Writer) *record.DomainSettings {
	s := w.Index.DomainSettings
	edit(&s)
	s.Force = false
	s.ClusterRoot = ""
	s.Stamp = by.First(record.NextIncarnation(w.Now.UnixMilli(), &s))
	return &s
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
