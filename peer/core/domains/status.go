package domains

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// userCertificateWarning is how long before expiry a user-provided certificate triggers a warning. The period is capped at a sixth of the
// certificate's lifetime.
const userCertificateWarning = 14 * 24 * time.Hour

// UserCertificate describes a user-provided certificate that a node has read from a secret.
type UserCertificate struct {
	NotBefore, NotAfter time.Time
	Issuer              string
	Fault               string // why it cannot be used for the site, or ""
}

// WhyInvalid explains why browsers would reject the certificate now. It returns "" if no problem is known.
func (o UserCertificate) WhyInvalid(now time.Time) string {
	switch {
	case o.Fault != "":
		return o.Fault
	case !now.Before(o.NotAfter):
		return "the certificate expired at " + timestamp(o.NotAfter)
	case o.NotBefore.Sub(now) > record.ClockLimit:
		return "the certificate is not valid before " + timestamp(o.NotBefore)
	case isStagingIssuer(o.Issuer):
		return "the certificate is from a staging certificate authority"
	}
	return ""
}

// Status returns the API representation of the site. Its reason covers certificate problems, but not routing problems. The argument
// describes the user-provided certificate, and is used only if the site's certificate comes from a secret.
func (n CertState) Status(own UserCertificate) api.DomainStatus {
	s := api.DomainStatus{Name: n.Name, Project: n.Project, Source: n.Source, State: api.DomainReady}
	for _, r := range n.Routes {
		s.Routes = append(s.Routes, r.DomainRoute)
	}

	switch n.Source {
	case api.SourceAuthority:
		n.describeOrdered(&s)
	case api.SourceSecret:
		n.describeUserCertificate(&s, own)
	}

	n.describeStaging(&s)
	if !n.Runs {
		s.State = api.DomainIdle
		s.Order = ""
		s.OrderAt = nil
		s.Reason = reason.New(reason.DomainStopped).String()
	}
	return s
}

// describeStaging adds a warning to the status if the current certificate, or the next one to be ordered, is a test certificate from a
// staging authority.
func (n CertState) describeStaging(s *api.DomainStatus) {
	switch {
	case hasStaging(*s):
		s.Reason = reason.Join(reason.New(reason.StagingCertificate).String(), s.Reason)
	case n.Source == api.SourceAuthority && IsStaging(Authority(n.World)):
		s.Reason = reason.Join(reason.New(reason.StagingAuthority).String(), s.Reason)
	default:
		return
	}
	if s.State == api.DomainReady || s.State == api.DomainExpiring {
		s.State = api.DomainStaging
	}
}

// describeUserCertificate fills in the status of a site with a user-provided certificate, and flags a certificate that is unusable, expired
// or about to expire.
func (n CertState) describeUserCertificate(s *api.DomainStatus, own UserCertificate) {
	s.Issuer, s.ExpiresAt = own.Issuer, record.TimeOrNil(own.NotAfter)
	left := own.NotAfter.Sub(n.World.Now)
	switch {
	case own.Fault != "":
		s.State, s.Reason = api.DomainUncertified, reason.New(reason.UserCertUnusable, n.Secret, own.Fault).String()
	case left <= 0:
		s.State, s.Reason = api.DomainUncertified, reason.New(reason.UserCertExpired, n.Secret, timestamp(own.NotAfter)).String()
	case left < min(userCertificateWarning, own.NotAfter.Sub(own.NotBefore)/6):
		s.State, s.Reason = api.DomainExpiring, reason.New(reason.UserCertExpires, n.Secret, timestamp(own.NotAfter)).String()
	}
}

// describeOrdered fills in the certificate details, the order progress and the state of a site whose certificate is ordered from a
// certificate authority.
func (n CertState) describeOrdered(s *api.DomainStatus) {
	c := n.Certificate()
	o := n.Order()
	now := n.World.Now
	s.OrderAt = record.TimeOrNil(n.NextTry())
	switch {
	case n.IsDue() || o.By != "":
		s.Order, s.OrderAt = api.OrderPending, nil
	case o.Error != "":
		s.Order = api.OrderFailed
	}

	if c != nil {
		s.Issuer, s.ExpiresAt = c.Issuer, record.TimeOrNil(c.NotAfter)
		s.Authority = c.Authority
	}

	why := n.describeOrderState(o)
	switch {
	case !n.hasValid():
		// A missing certificate is not a problem yet if the order is recent or user-requested, and has not failed.
		s.State = api.DomainUncertified
		if o.Error == "" && (now.Sub(n.Since).Abs() < OrderTimeout || o.Asked) {
			s.State = api.DomainOrdering
		}
		s.Reason = why
		if c != nil && !n.Unreadable {
			s.Reason = reason.Join(reason.New(reason.CertificateExpired, timestamp(c.NotAfter)).String(), why)
		}
	case now.Before(n.dueAt()):
		// The certificate is valid and not due for renewal.
	case o.Error != "" && now.Sub(n.dueAt()) > c.Lifetime()/90, n.isUrgent() && now.Sub(n.Since).Abs() >= OrderTimeout:
		// Renewal is failing and overdue by 1/90 of the lifetime (one day of 90), or the certificate is close to expiry.
		s.State, s.Reason = api.DomainExpiring, reason.Join(why, reason.New(reason.CertificateExpires, timestamp(c.NotAfter)).String())
	case o.Error != "" || o.By != "" || o.Asked:
		s.Reason = why
	}
}

// describeOrderState describes the state of a certificate order: not started, in progress, or failed. For a failed order, a fault that the
// user can fix is listed before the authority's error.
func (n CertState) describeOrderState(o record.Order) string {
	switch {
	case o.Error == "" && o.By == "":
		return reason.New(reason.NotOrderedYet).String()
	case o.Error == "":
		return reason.New(reason.OrderUnderWay, n.World.NameOf(o.By)).String()
	}

	why := reason.Join(o.Fault, reason.New(reason.OrderFailed, o.Error).String())
	if o.Hold.After(n.World.Now) {
		return reason.Join(reason.New(reason.OrderLimited, timestamp(o.Hold)).String(), why)
	}
	return why
}

// loops reports whether one of the site's domains causes a redirect loop, because its redirect target is routed back to the same domain.
func (s Site) loops(d api.Domain) bool {
	if d.RedirectPath == "" || d.Redirect != "" && d.Redirect != s.Name {
		return false
	}

	var all []api.Domain
	for _, r := range s.Routes {
		all = append(all, r.Domain)
	}
	next, _ := api.MatchDomain(all, s.Name, d.RedirectPath)
	return next == d
}

// WhyUnserved lists the problems, other than certificate problems, that keep the site's requests from reaching their tasks. It returns ""
// if there are none. The services map is keyed by job name.
func WhyUnserved(s Site, services map[string]api.NamedService) string {
	var all []string
	for _, note := range s.Notes {
		all = append(all, note.String())
	}

	for _, r := range s.Routes {
		service := services[r.Job]
		if s.loops(r.Domain) {
			all = append(all, reason.New(reason.RedirectLoops, s.Name+r.Domain.Path, s.Name+r.Domain.RedirectPath).String())
		}
		if why := whyNoLogin(r, services); why != nil {
			all = append(all, why.String())
		}

		switch {
		case !s.Runs || !r.Domain.ReachesTasks():
			// The route needs no task.
		case slices.ContainsFunc(service.Tasks, func(t api.ServiceTask) bool { return Target(r.Domain, t) != 0 }):
			// At least one task accepts the route's requests.
		case len(service.Ports) > 0:
			all = append(all, reason.New(reason.RouteNotListening, r.Job, r.Domain.Port, service.Ports).String())
		default:
			all = append(all, reason.New(reason.RouteUnready, r.Job, service.Reason).String())
		}
	}
	return reason.Join(slices.Compact(all)...)
}
