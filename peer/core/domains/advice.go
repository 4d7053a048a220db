package domains

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// adviceTime is the default interval for asking the certificate authority when to renew a certificate.
const adviceTime = 6 * time.Hour

// Advice is the renewal window that the certificate authority suggests for a certificate. It is zero if the authority suggests none.
type Advice struct {
	Start, End time.Time
	At         time.Time // a random time within the window
	AskAt      time.Time // when to ask again; may be zero
}

// maxAdviceInterval returns the maximum interval between two requests for the certificate's renewal window. The interval is limited because
// these requests are how the cluster learns of a revocation.
func maxAdviceInterval(c *record.Certificate) time.Duration {
	return max(min(24*time.Hour, c.Lifetime()/10), time.Second)
}

// AdviceInterval returns the default interval between two requests for the certificate's renewal window.
func AdviceInterval(c *record.Certificate) time.Duration {
	return min(adviceTime, maxAdviceInterval(c))
}

// NeedsAdvice reports whether it is time to ask the certificate authority for the certificate's renewal window.
func (n CertState) NeedsAdvice() bool {
	if !n.Runs || n.Unreadable {
		return false
	}
	cert := n.Certificate()
	if cert == nil || cert.Authority != Authority(n.World) {
		return false
	}

	// A time too far in the future was written by a clock that was ahead, and counts as due.
	wait := cert.RenewalCheckAt.Sub(n.World.Now)
	clockWasAhead := wait > maxAdviceInterval(cert)+record.MaxClockSkew
	return wait <= 0 || clockWasAhead
}

// MayRequestAdvice reports whether it is this node's turn to request the renewal window, given when it first saw that a request was due.
// Every answer is recorded, so the next node takes over if a node gets no answer.
func (n CertState) MayRequestAdvice(neededSince time.Time) bool {
	return n.NeedsAdvice() && n.hasTurn(neededSince)
}

// WithAdvice returns the current certificate's record, updated with the renewal window that the certificate authority
// suggested.
func (n CertState) WithAdvice(advice Advice, writer record.Writer) *record.Certificate {
	cert := *n.Certificate()
	cert.Stamp = writer.NextStamp(cert.Stamp)
	cert.RenewalCheckAt = advice.nextRequestTime(&cert, n.World.Now).UTC()
	cert.RenewAt = advice.renewalTime(&cert)
	return &cert
}

// nextRequestTime returns when to request the renewal window again. It follows the authority's wish, within bounds.
func (a Advice) nextRequestTime(cert *record.Certificate, now time.Time) time.Time {
	suggested := a.AskAt.Sub(now)
	if suggested <= time.Minute {
		return now.Add(AdviceInterval(cert))
	}
	wait := min(suggested, maxAdviceInterval(cert))
	return now.Add(wait)
}

// renewalTime returns when to renew the certificate, given the time window that the certificate authority suggests. The
// planned time changes only if it is outside that window.
func (a Advice) renewalTime(cert *record.Certificate) time.Time {
	// Do not let the authority postpone renewal into the last sixth of the certificate's lifetime.
	deadline := cert.NotAfter.Add(-cert.Lifetime() / 6)
	window := a
	if window.At.After(deadline) {
		window.At = deadline
		window.Start = deadline
	}

	if window.At.IsZero() {
		// The authority suggests no window.
		return cert.RenewAt
	}
	if cert.RenewAt.Before(window.Start) || cert.RenewAt.After(window.End) {
		return window.At.UTC()
	}
	return cert.RenewAt
}
