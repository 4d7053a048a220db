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
	// OrderTimeout is the longest that one try may take.
	OrderTimeout = 2 * time.Minute

	longestPause       = 24 * time.Hour
	triesPerHour       = 4
	stepIn             = 30 * time.Second // how long each node waits for the node ranked before it
	maxRenewalCooldown = 24 * time.Hour   // how long a new certificate is not renewed, whatever a clock or the authority says
	maxError           = 600              // bytes
)

// pauses are the retry delays that Let's Encrypt recommends after failed attempts. The last delay repeats.
var pauses = [...]time.Duration{time.Minute, 10 * time.Minute, 100 * time.Minute, longestPause}

// A CertState holds everything needed to decide when, and on which node, a site's certificate is ordered from the certificate authority.
type CertState struct {
	Site
	World *world.World
	// Account identifies the ACME account derived from this node's cluster secret.
	Account string
	// Unreadable is set if the current certificate cannot be decrypted, for example because it was sealed with a secret that the cluster no
	// longer has.
	Unreadable bool
}

// Certificate returns the current certificate, which may have expired, or nil.
func (n CertState) Certificate() *record.Certificate { return n.World.Index.Certificate(n.Name) }

// hasValid reports whether the name has a certificate that can be served and has not expired.
func (n CertState) hasValid() bool {
	c := n.Certificate()
	return c != nil && n.World.Now.Before(c.NotAfter) && !n.Unreadable
}

// exposure identifies the latest removal of a member that may still have certificate keys. The identifier is the ACME account that the
// cluster used at the time. The result is "" if there was no such removal, and also while that account is still in use: until the cluster
// secret changes, the removed member could read the key of a new certificate too.
func (n CertState) exposure() string {
	if exposed := n.World.Index.DomainSettings.Exposed; exposed != n.Account {
		return exposed
	}
	return ""
}

// Exposed reports whether a removed member has the private key of the current certificate.
func (n CertState) Exposed() bool {
	c := n.Certificate()
	return c != nil && n.exposure() != "" && c.Exposure != n.exposure()
}

// orderFingerprint returns a fingerprint of what the next order is for. It changes with the current certificate, the authority settings,
// and any key exposure. An order record with a different Goal is obsolete.
func (n CertState) orderFingerprint() string {
	var present uint64
	if c := n.Certificate(); c != nil {
		present = c.Stamp.Major
	}
	s := n.World.Index.DomainSettings
	return fmt.Sprintf("%d %x", present, world.FNV1a(world.FNVOffset, Authority(n.World)+" "+s.AuthorityRoot+" "+n.exposure()))
}

// Order returns a copy of the record that tracks the attempts to get the next certificate. If the stored record is missing or obsolete, it
// returns a fresh record without attempts.
func (n CertState) Order() record.Order {
	if o := n.World.Index.Orders[n.Name]; o != nil && !o.Removed && o.Goal == n.orderFingerprint() {
		return *o
	}
	return record.Order{Name: n.Name, Goal: n.orderFingerprint()}
}

// dueAt returns when the domain needs a new certificate, or the zero time if it needs one immediately.
func (n CertState) dueAt() time.Time {
	c := n.Certificate()
	unfit := c == nil || c.Authority != Authority(n.World) || n.Exposed() || n.Unreadable
	if unfit || n.Order().Asked {
		return time.Time{}
	}

	// Enforce a minimum age before renewal, even if the recorded renewal time is earlier.
	if earliest := c.OrderedAt.Add(min(maxRenewalCooldown, c.Lifetime()/3)); earliest.After(c.RenewAt) && !c.OrderedAt.After(n.World.Now) {
		return earliest
	}
	return c.RenewAt
}

// NextTry returns when the next attempt to order a certificate is due, considering the renewal time, the retry delay and rate limits. The
// zero time means immediately.
func (n CertState) NextTry() time.Time {
	o := n.Order()
	next := o.Next

	// Ignore the recorded delay if the ordering node has died, or if the delay is implausibly long.
	orphaned := o.By != "" && !n.World.Node(o.By).Alive
	clockWasAhead := next.Sub(n.World.Now) > longestPause+record.ClockLimit
	if orphaned || clockWasAhead {
		next = time.Time{}
	}
	return slices.MaxFunc([]time.Time{n.dueAt(), next, allowedAt(o, n.World.Now)}, time.Time.Compare)
}

// allowedAt returns the earliest time at which rate limits allow another attempt. It respects both the limit of triesPerHour and any wait
// that the certificate authority has requested.
func allowedAt(o record.Order, now time.Time) time.Time {
	if len(o.Recent) == triesPerHour && !o.Recent[0].After(now) && o.Recent[0].Add(time.Hour).After(o.Hold) {
		return o.Recent[0].Add(time.Hour)
	}
	return o.Hold
}

// IsDue reports whether some node should order a certificate now.
func (n CertState) IsDue() bool { return n.Runs && !n.World.Now.Before(n.NextTry()) }

// ExpectsChallenge reports whether some node may be ordering a certificate for the domain, so that an ACME challenge can arrive. It allows
// for that node's clock being a minute ahead.
func (n CertState) ExpectsChallenge() bool {
	// The other side of a partition may order without this node's knowledge. In a one-way partition it still appears alive at times,
	// but cannot sync.
	for _, node := range n.World.Nodes {
		if node.IsMember() && (!node.Up() || node.Unsynced) {
			return true
		}
	}

	return n.Order().Tries > 0 || !n.World.Now.Add(time.Minute).Before(n.dueAt())
}

// Turn returns how many nodes are ahead of this node for the next order attempt, or -1 if this node does not take part. The order of nodes
// rotates with each attempt, because a failure may be specific to one node.
func (n CertState) Turn() int {
	if !n.World.Clock.Usable() {
		return -1
	}
	return n.World.Duty(record.CertificatePrefix+n.Name, api.FormatFour).TurnAfter(n.Order().Tries)
}

// MayBegin reports whether this node should order a certificate now, given when it first saw that an order was due.
func (n CertState) MayBegin(dueSince time.Time) bool { return n.IsDue() && n.hasTurn(dueSince) }

// hasTurn reports whether this node may start work that became due at the given time. Each node ranked ahead of it first gets stepIn to do
// the work.
func (n CertState) hasTurn(dueSince time.Time) bool {
	turn := n.Turn()
	return turn >= 0 && n.World.Now.Sub(dueSince) >= time.Duration(turn)*stepIn
}

// isUrgent reports whether the current certificate is in the last sixth of its lifetime.
func (n CertState) isUrgent() bool {
	c := n.Certificate()
	return c != nil && c.NotAfter.Sub(n.World.Now) < c.Lifetime()/6
}

// stamped returns the order with a stamp that supersedes the domain's stored order record.
func (n CertState) stamped(o record.Order, by record.Writer) *record.Order {
	o.Stamp = by.First(record.NextIncarnation(n.World.Now.UnixMilli(), n.World.Index.Orders[n.Name]))
	return &o
}

// Begin returns the order record to store when this node starts an attempt. The record keeps other nodes from trying for OrderTimeout.
func (n CertState) Begin(by record.Writer) *record.Order {
	o, now := n.Order(), n.World.Now.UTC()

	// Keep the start times of the last triesPerHour attempts for rate limiting.
	o.Recent = append(slices.Clone(o.Recent[max(0, len(o.Recent)-triesPerHour+1):]), now)
	o.Tries++
	o.By = n.World.Self
	o.Next = now.Add(OrderTimeout)
	return n.stamped(o, by)
}

// Abandon returns the order record to store when this node gives up its attempt without a result, for example because the agent is
// stopping. It returns nil if this node has no attempt in progress.
func (n CertState) Abandon(by record.Writer) *record.Order {
	o := n.Order()
	if o.By != n.World.Self {
		return nil
	}
	o.By, o.Next = "", time.Time{}
	return n.stamped(o, by)
}

// A Failure describes a failed attempt to order a certificate.
type Failure struct {
	Error string
	Fault string    // why the name does not lead to the cluster, or ""
	Hold  time.Time // the authority wants no retry before this time; may be zero
	// Outage is set if the authority was unavailable, as opposed to rejecting the domain.
	Outage bool
}

// maxRetryAfter is the longest wait that an authority can ask for.
const maxRetryAfter = 7 * 24 * time.Hour

// Fail returns the order record to store after this node's attempt has failed, including the time of the next retry. It returns nil if the
// order has become obsolete, for example because another certificate has arrived.
func (n CertState) Fail(f Failure, by record.Writer) *record.Order {
	o, now := n.Order(), n.World.Now.UTC()
	if o.Tries == 0 {
		return nil
	}

	o.By = ""
	o.Error = reason.Cut(f.Error, maxError)
	o.Fault = reason.Cut(f.Fault, maxError)

	// Count only consecutive outages of the authority.
	o.Outages++
	if !f.Outage {
		o.Outages = 0
	}

	o.Next = now.Add(n.pause(o))
	o.Hold = f.Hold.UTC()
	if o.Hold.Sub(now) > maxRetryAfter {
		o.Hold = now.Add(maxRetryAfter)
	}
	return n.stamped(o, by)
}

// pause returns the delay before retrying a failed order. The delay grows with the number of failures. An outage of the certificate
// authority starts again at the shortest delay, regardless of earlier failures.
func (n CertState) pause(o record.Order) time.Duration {
	failures := max(cmp.Or(o.Outages, o.Tries), 1)
	pause := pauses[min(failures, len(pauses))-1]

	// Cap the delay so that even a short-lived certificate gets ten attempts in the last third of its lifetime.
	if c := n.Certificate(); c != nil {
		return min(pause, max(c.Lifetime()/30, pauses[0]))
	}
	return pause
}

// IsBackingOff reports whether an order attempt has failed and the retry is not due yet.
func (n CertState) IsBackingOff() bool {
	o := n.Order()
	return n.Runs && o.Error != "" && o.By == "" && !n.IsDue()
}

// Checked returns the order record updated with the result of checking whether the domain points to the cluster. An empty fault means that
// it now does, which ends the retry delay. Checked returns nil if the result is unchanged or the order is not waiting for a retry.
func (n CertState) Checked(fault string, by record.Writer) *record.Order {
	o := n.Order()
	fault = reason.Cut(fault, maxError)
	if !n.IsBackingOff() || fault == o.Fault {
		return nil
	}

	o.Fault = fault
	if fault == "" {
		o.Next = time.Time{}
	}
	return n.stamped(o, by)
}

// isFresh reports whether Let's Encrypt issued the current certificate less than two days ago and renewal is not due. Renewing that often
// would exceed its rate limit.
func (n CertState) isFresh() bool {
	c, now := n.Certificate(), n.World.Now
	return c != nil && isProduction(c.Authority) && now.Before(n.dueAt()) && now.Sub(c.OrderedAt).Abs() < 48*time.Hour
}

// Renew handles a user's request for a new certificate, and returns the order record that makes an attempt due immediately. It returns nil
// without an error if an attempt is already in progress.
func (n CertState) Renew(by record.Writer) (*record.Order, error) {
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

// Issued completes the record of a newly issued certificate. The caller must have set Sealed, the validity period, Issuer and Authority.
// Renewal is scheduled after two thirds of the lifetime, until the authority suggests another time.
//
// Issued returns nil if the cluster switched to another authority during the order and still has a valid certificate.
func (n CertState) Issued(c record.Certificate, by record.Writer) *record.Certificate {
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

// Unused returns tombstones for the certificate and order records of domains that no job uses and that have no unexpired certificate. Only
// one node performs this cleanup. All other nodes get an empty result.
func Unused(w *world.World, sites []Site, by record.Writer) (out []gossip.Record, err error) {
	// Delete nothing if the clock may be wrong, or if an unreadable job might still use a domain.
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

	// Keep an order until its delays have passed, so that recreating a job does not bypass the rate limits.
	for name, o := range w.Index.Orders {
		written := time.UnixMilli(int64(o.Stamp.Major))
		if !o.Removed && unused(name) && w.Now.Sub(written) > longestPause && w.Now.After(o.Hold) {
			add((&record.Order{Name: name, Removed: true, Stamp: by.Removal(o.Stamp)}).Record(w.Now))
		}
	}
	return out, err
}

// Find looks up a site by name. The sites must be sorted by name.
func Find(sites []Site, name string) (Site, bool) {
	at, found := slices.BinarySearchFunc(sites, name, func(s Site, name string) int { return cmp.Compare(s.Name, name) })
	if !found {
		return Site{}, false
	}
	return sites[at], true
}

// Settings applies the edit function to a copy of the cluster's domain settings and returns the new record to store. Force and ClusterRoot
// are never stored.
func Settings(w *world.World, edit func(*record.DomainSettings), by record.Writer) *record.DomainSettings {
	s := w.Index.DomainSettings
	edit(&s)
	s.Force = false
	s.ClusterRoot = ""
	s.Stamp = by.First(record.NextIncarnation(w.Now.UnixMilli(), &s))
	return &s
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
