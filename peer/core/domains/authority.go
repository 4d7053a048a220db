package domains

import (
	"cmp"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/publicsuffix"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Let's Encrypt issues weeklyLimit new certificates in a week for the names below one registered domain.
const (
	weeklyLimit = 50
	week        = 7 * 24 * time.Hour
)

// Authority returns the URL of the directory from which certificates are ordered.
func Authority(w *world.World) string {
	return cmp.Or(w.Index.DomainSettings.Authority, api.DefaultAuthority)
}

// hostOf returns the host of a directory's URL as DNS compares it, or "".
func hostOf(directory string) string {
	u, err := url.Parse(directory)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
}

// IsPublic reports whether the authority with that directory is known to be on the internet, and so reaches no private address.
func IsPublic(directory string) bool { return strings.HasSuffix(hostOf(directory), ".letsencrypt.org") }

// IsStaging reports whether the authority with that directory is known to issue certificates for tests.
func IsStaging(directory string) bool {
	return IsPublic(directory) && strings.Contains(hostOf(directory), "staging")
}

// isProduction reports whether a directory is the one of Let's Encrypt whose certificates browsers trust.
func isProduction(directory string) bool { return hostOf(directory) == hostOf(api.DefaultAuthority) }

// isStagingIssuer reports whether the issuer of a certificate has the mark that Let's Encrypt gives those for tests.
func isStagingIssuer(issuer string) bool { return strings.Contains(issuer, "(STAGING)") }

// hasStaging reports whether the certificate of s is one for tests.
func hasStaging(s api.DomainStatus) bool { return IsStaging(s.Authority) || isStagingIssuer(s.Issuer) }

// CheckAuthority returns an Invalid error if going from one directory to another would replace good certificates of the sites all by ones
// that may be worse. Only those of Let's Encrypt are known not to be. Sites whose jobs are stopped count, since they order when they start.
func CheckAuthority(from, to string, all []api.DomainStatus, now time.Time) error {
	to = cmp.Or(to, api.DefaultAuthority)
	if to == from || isProduction(to) {
		return nil
	}

	var names reason.List
	for _, s := range all {
		s.Authority = cmp.Or(s.Authority, from) // a node of 0.4.0 does not say
		good := s.ExpiresAt != nil && s.ExpiresAt.After(now) && !hasStaging(s)
		if good && s.Source == api.SourceAuthority && s.Authority != to {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}

	worse := "certificates that clients may not trust"
	if IsStaging(to) {
		worse = "staging certificates, which no browser trusts"
	}
	return api.Errorf(api.Invalid, "changing the certificate authority would replace the valid certificates of %s with %s", names, worse).
		WithHint(reason.TryForceAuthority)
}

// WarnOfLimit adds a warning to the reason of each site in all that waits for its first certificate of Let's Encrypt, if more names
// below its registered domain have got or need one this week than the limit allows. They are still ordered: a limit can be raised.
func WarnOfLimit(w *world.World, all []api.DomainStatus) {
	if !isProduction(Authority(w)) {
		return
	}

	waiting := map[string][]*api.DomainStatus{} // by registered domain
	for i, s := range all {
		if s.Order != "" && !isProduction(s.Authority) {
			domain := registeredDomain(s.Name)
			waiting[domain] = append(waiting[domain], &all[i])
		}
	}

	issued := map[string]int{}
	for name, c := range w.Index.Certificates {
		if countsThisWeek(c, w.Now) {
			issued[registeredDomain(name)]++
		}
	}

	for domain, sites := range waiting {
		count := issued[domain] + len(sites)
		if count <= weeklyLimit {
			continue
		}
		for _, s := range sites {
			s.Reason = reason.Join(reason.New(reason.WeeklyLimit, weeklyLimit, domain, count).String(), s.Reason)
		}
	}
}

func countsThisWeek(c *record.Certificate, now time.Time) bool {
	return !c.Removed && now.Sub(c.OrderedAt) < week && isProduction(c.Authority)
}

// registeredDomain returns the part of a name that its owner has registered, such as example.co.uk.
func registeredDomain(name string) string {
	domain, _ := publicsuffix.EffectiveTLDPlusOne(name) // it is "" for a name that is itself a public suffix
	return cmp.Or(domain, name)
}
