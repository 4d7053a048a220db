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

// Authority returns the ACME directory URL of the certificate authority that the cluster uses.
func Authority(w *world.World) string {
	return cmp.Or(w.Index.DomainSettings.Authority, api.DefaultAuthority)
}

// hostOf returns the host name of an ACME directory URL, in lowercase and without a trailing dot. It returns "" for an invalid URL.
func hostOf(directory string) string {
	u, err := url.Parse(directory)
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
}

// IsPublic reports whether the ACME directory belongs to an authority that is known to be on the internet, and therefore cannot reach
// private addresses.
func IsPublic(directory string) bool { return strings.HasSuffix(hostOf(directory), ".letsencrypt.org") }

// IsStaging reports whether the ACME directory is known to issue test certificates.
func IsStaging(directory string) bool {
	return IsPublic(directory) && strings.Contains(hostOf(directory), "staging")
}

// isProduction reports whether the ACME directory is Let's Encrypt's production directory, whose certificates browsers trust.
func isProduction(directory string) bool { return hostOf(directory) == hostOf(api.DefaultAuthority) }

// isStagingIssuer reports whether the issuer name has the marker that Let's Encrypt puts on test certificates.
func isStagingIssuer(issuer string) bool { return strings.Contains(issuer, "(STAGING)") }

// hasStaging reports whether the domain's current certificate is a test certificate.
func hasStaging(s api.DomainStatus) bool { return IsStaging(s.Authority) || isStagingIssuer(s.Issuer) }

// CheckAuthority returns an Invalid error if switching to another ACME directory would replace valid certificates with certificates that
// clients may not trust. Only Let's Encrypt's production directory is known to be safe. Sites with stopped jobs count too, because they
// order a certificate when they start.
func CheckAuthority(oldDirectory, newDirectory string, sites []api.DomainStatus, now time.Time) error {
	newDirectory = cmp.Or(newDirectory, api.DefaultAuthority)
	if newDirectory == oldDirectory || isProduction(newDirectory) {
		return nil
	}

	var names reason.List
	for _, s := range sites {
		s.Authority = cmp.Or(s.Authority, oldDirectory) // release 0.4.0 does not report the authority
		good := s.ExpiresAt != nil && s.ExpiresAt.After(now) && !hasStaging(s)
		if good && s.Source == api.SourceAuthority && s.Authority != newDirectory {
			names = append(names, s.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}

	newCerts := "certificates that clients may not trust"
	if IsStaging(newDirectory) {
		newCerts = "staging certificates, which no browser trusts"
	}
	return api.Errorf(api.Invalid, "changing the certificate authority would replace the valid certificates of %s with %s", names, newCerts).
		WithHint(reason.TryForceAuthority)
}

// WarnOfLimit adds a rate limit warning to the sites that are waiting for their first Let's Encrypt certificate. A site gets the warning if
// the certificates issued in the past week plus those still needed exceed the weekly limit of its registered domain. The certificates are
// ordered anyway, because the limit may have been raised.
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

// countsThisWeek reports whether the certificate counts toward Let's Encrypt's weekly limit.
func countsThisWeek(c *record.Certificate, now time.Time) bool {
	return !c.Removed && now.Sub(c.OrderedAt) < week && isProduction(c.Authority)
}

// registeredDomain returns the part of a name that its owner has registered, such as example.co.uk.
func registeredDomain(name string) string {
	domain, _ := publicsuffix.EffectiveTLDPlusOne(name) // it is "" for a name that is itself a public suffix
	return cmp.Or(domain, name)
}
