package certifier

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/domains"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/network/acme"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	lookEvery  = time.Second      // between two looks at the sites, while there are some
	tidyEvery  = time.Hour        // between two looks for records that nobody needs
	checkEvery = time.Minute      // between two checks of a name whose order has failed; the profile fast takes a tenth
	askTime    = 30 * time.Second // for one question when to renew
	spreadTime = 5 * time.Second  // how long a try waits for all addresses of a name to answer, since nodes hear of it one by one
	storeTime  = 15 * time.Second // for storing the result of a try
	atOnce     = 4                // names for which this node talks to others
)

// progress is what this node remembers of one name.
type progress struct {
	busy     bool      // a goroutine works for it
	dueSince time.Time // since when an order has been due; zero while none is
	checkAt  time.Time // when to check it next
	askSince time.Time // since when a question when to renew it has been due; zero while none is
	askAt    time.Time // before which this node does not repeat a question that has failed

	rest domains.Rest // while it lasts, the name is skipped
}

// Run orders and renews the certificates for which it is this node's turn. It returns nil when ctx has ended, and its work too.
func (c *Certifier) Run(ctx context.Context) error {
	var work sync.WaitGroup
	defer work.Wait()
	names := map[string]*progress{}
	ended := make(chan *progress, atOnce)
	busy := 0
	tidy := time.NewTicker(tidyEvery)
	defer tidy.Stop()
	for {
		var again <-chan time.Time
		if sites := c.current.Load().sites; sites.Len() > 0 {
			w := c.state.View()
			maps.DeleteFunc(names, func(name string, p *progress) bool { return !p.busy && sites.Get(name) == nil })
			for s := range sites.Values() {
				if s.Source != api.SourceAuthority || w.CheckReady() != nil {
					continue
				}
				if names[s.Name] == nil {
					names[s.Name] = &progress{}
				}
				if p := names[s.Name]; !p.busy && busy < atOnce && !p.rest.Lasts(w, s.Name) {
					if do := c.next(c.name(w, *s), p); do != nil {
						p.busy, busy = true, busy+1
						work.Go(func() { do(ctx); ended <- p })
					}
				}
			}
			again = time.After(timing.OnGrid(lookEvery))
		}
		wake := c.wake
		if again != nil {
			wake = nil // a busy cluster changes all the time
		}
		select {
		case <-ctx.Done():
			return nil
		case p := <-ended:
			p.busy = false
			p.dueSince = time.Time{}
			busy = busy - 1
		case <-tidy.C:
			c.tidy(ctx)
			c.forgetUnused()
		case <-wake:
		case <-again:
		}
	}
}

// next returns what this node has to do for a name now, or nil. The result owns p until it has returned.
func (c *Certifier) next(n domains.CertState, p *progress) func(context.Context) {
	p.rest = n.Rest()
	now := n.World.Now
	current := n.World.IsCaughtUp() // the nodes before this one may have had to wait too
	if !n.IsDue() || !current {
		p.dueSince = time.Time{}
	} else if p.dueSince.IsZero() {
		p.dueSince = now
	}
	if !n.NeedsAdvice() || !current {
		p.askSince = time.Time{}
	} else if p.askSince.IsZero() {
		p.askSince = now
	}
	switch {
	case n.Order().OrderingNode == n.World.Self: // an earlier agent has ended during a try
		return func(ctx context.Context) { c.writeOrder(ctx, n.Site, domains.CertState.Abandon) }
	case n.MayBegin(p.dueSince):
		return func(ctx context.Context) { c.try(ctx, n) }
	case n.IsBackingOff() && !now.Before(p.checkAt):
		p.checkAt = now.Add(checkEvery)
		if c.state.Config.Profile == presence.ProfileFast {
			p.checkAt = now.Add(checkEvery / 10)
		}
		if n.Turn() == 0 {
			return func(ctx context.Context) { c.checkAgain(ctx, n) }
		}
	case n.MayRequestAdvice(p.askSince) && !now.Before(p.askAt):
		return func(ctx context.Context) {
			if err := c.askWhen(ctx, n); err != nil {
				p.askAt = now.Add(domains.AdviceInterval(n.Certificate()))
				c.state.Log.WithField("domain", n.Name).WithError(err).Debug("failed to get the renewal time from the certificate authority")
			}
		}
	}
	return nil
}

// client returns a client of the authority that w names.
func (c *Certifier) client(w *world.World) *acme.Client {
	cfg := &c.state.Config
	roots := w.Index.DomainSettings.AuthorityRoot
	return acme.NewClient(c.checker.Account, domains.Authority(w), roots, cfg.Version.Version, cfg.Authority)
}

// check says why a name does not lead to the cluster, or returns "".
func (c *Certifier) check(ctx context.Context, n domains.CertState) string {
	return c.checker.Check(ctx, n.Name, domains.IsPublic(domains.Authority(n.World)))
}

// checkAgain records what a check finds of a name whose order has failed.
func (c *Certifier) checkAgain(ctx context.Context, n domains.CertState) {
	if fault := c.check(ctx, n); ctx.Err() == nil {
		c.writeOrder(ctx, n.Site, func(n domains.CertState, by record.Writer) *record.Order { return n.WithCheckResult(fault, by) })
	}
}

// try orders a certificate once, and records how that has ended.
func (c *Certifier) try(ctx context.Context, n domains.CertState) {
	tries := n.Order().Tries
	if !c.writeOrder(ctx, n.Site, func(now domains.CertState, by record.Writer) *record.Order {
		if !now.IsDue() || now.Order().Tries != tries {
			return nil // another node has begun
		}
		return now.Begin(by)
	}) {
		return
	}
	trying, cancel := context.WithTimeout(ctx, domains.OrderTimeout-storeTime)
	defer cancel()
	fault := c.awaitReach(trying, n)
	old, _ := c.bundleOf(n.World, n.Site) // it is nil if there is none
	ofSame := old != nil && n.Certificate().Authority == domains.Authority(n.World)
	replaces := old
	if !ofSame {
		replaces = nil
	}
	client := c.client(n.World)
	log := c.state.Log.WithField("domain", n.Name)
	got, err := client.Order(trying, n.Name, replaces)

	storing, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTime) // a certificate must not be lost
	defer cancel()
	if err == nil {
		err = c.store(storing, n, got)
	}
	switch {
	case err == nil:
		log.WithField("expires", got.Leaf.NotAfter).Info("a certificate was issued")
	case errors.Is(err, errOtherAuthority):
		log.WithError(err).Info("keeping the current certificate")
		return
	case ctx.Err() != nil: // the next agent abandons the try
		return
	default:
		log.WithError(err).Warn("failed to obtain a certificate")
		f := domains.Failure{Error: err.Error(), Fault: fault, RetryAfter: client.Hold(), Outage: acme.IsOutage(err)}
		c.writeOrder(storing, n.Site, func(now domains.CertState, by record.Writer) *record.Order {
			if now.Order().Goal != n.Order().Goal {
				return nil // the failure says nothing about the order from another authority
			}
			return now.Fail(f, by)
		})
		return
	}
	if n.Exposed() && ofSame {
		if err := client.Revoke(trying, old); err != nil {
			log.WithError(err).Error("failed to revoke the previous certificate, whose key is known to a former node")
		}
	}
}

// awaitReach waits a moment for a name to lead to the cluster, and says why it does not, or returns "".
func (c *Certifier) awaitReach(ctx context.Context, n domains.CertState) string {
	for until := time.Now().Add(spreadTime); ; {
		fault := c.check(ctx, n)
		if fault == "" || time.Now().After(until) {
			return fault
		}
		if !timing.Sleep(ctx, spreadTime/10) {
			return fault
		}
	}
}

var errOtherAuthority = errors.New("the cluster's certificate authority changed during the order")

// store puts a certificate into the table that was ordered when the node knew n.
func (c *Certifier) store(ctx context.Context, n domains.CertState, b *acme.Bundle) error {
	issued := record.Certificate{
		Sealed: c.seal(n.Name, b), Issuer: issuerOf(b.Leaf),
		NotBefore: b.Leaf.NotBefore, NotAfter: b.Leaf.NotAfter, Authority: domains.Authority(n.World),
	}
	_, err := c.write(ctx, n.Site, func(n domains.CertState) (encoder, error) {
		if next := n.CompleteCertificate(issued, c.writer); next != nil {
			return next.Record, nil
		}
		return nil, errOtherAuthority
	})
	return err
}

// askWhen asks the authority when to renew the certificate of a name, and records the answer.
func (c *Certifier) askWhen(ctx context.Context, n domains.CertState) error {
	b, err := c.bundleOf(n.World, n.Site)
	if err != nil {
		return err
	}
	asking, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	a, err := c.client(n.World).Advice(asking, b)
	if err != nil {
		return err
	}
	_, err = c.write(ctx, n.Site, func(now domains.CertState) (encoder, error) {
		if has := now.Certificate(); has == nil || has.Stamp.Major != n.Certificate().Stamp.Major {
			return nil, nil
		}
		next := now.WithAdvice(domains.Advice(a), c.writer)
		next.Sealed = c.seal(n.Name, b) // this write may beat the one that seals it with the cluster's next secret
		return next.Record, nil
	})
	return err
}

// seal returns b as the record of the certificate of a name has it.
func (c *Certifier) seal(name string, b *acme.Bundle) []byte {
	return c.state.Config.Secret.Seal(record.CertificateSealName(name), b.PEM).Sealed
}

// An encoder is the method Record of a record.
type encoder func(time.Time) (gossip.Record, error)

// write stores the record that next makes of what the node knows of a site, unless it makes none, and reports whether it has.
func (c *Certifier) write(ctx context.Context, s domains.Site, next func(domains.CertState) (encoder, error)) (bool, error) {
	return c.state.WriteRecord(ctx, "the certificate of "+s.Name, func(node *core.Core, now time.Time) (*gossip.Record, error) {
		encode, err := next(c.name(node.World(now), s))
		if encode == nil {
			return nil, err
		}
		r, err := encode(now)
		return &r, err
	})
}

// writeOrder is write for the record of an order. It logs an error, since the next look tries again.
func (c *Certifier) writeOrder(ctx context.Context, s domains.Site, next func(domains.CertState, record.Writer) *record.Order) bool {
	wrote, err := c.write(ctx, s, func(n domains.CertState) (encoder, error) {
		if o := next(n, c.writer); o != nil {
			return o.Record, nil
		}
		return nil, nil
	})
	if err != nil && !errors.Is(err, context.Canceled) {
		c.state.Log.WithField("domain", s.Name).WithError(err).Warn("failed to record a certificate order")
		timing.Sleep(ctx, state.WriteWait) // else the next look would come at once
	}
	return wrote && err == nil
}

// tidy removes the records about names that nobody has any more.
func (c *Certifier) tidy(ctx context.Context) {
	_, err := c.state.WriteRecords(ctx, "unused certificates", func(node *core.Core, now time.Time) ([]gossip.Record, error) {
		w := node.World(now)
		if err := w.CheckReady(); err != nil {
			return nil, err
		}
		return domains.TombstonesForUnused(w, domains.Sites(w), c.writer)
	})
	if err != nil {
		c.state.Log.WithError(err).Debug("failed to remove unused certificates")
	}
}
