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
	c := n.Certificate()
	if !n.Runs || c == nil || n.Unreadable || c.Authority != Authority(n.World) {
		return false
	}

	// A time too far in the future was written by a clock that was ahead, and counts as due.
	left := c.AskAt.Sub(n.World.Now)
	return left <= 0 || left > maxAdviceInterval(c)+record.ClockLimit
}

// MayRequestAdvice reports whether it is this node's turn to request the renewal window, given when it first saw that a request was due.
// Every answer is recorded, so the next node takes over if a node gets no answer.
func (n CertState) MayRequestAdvice(neededSince time.Time) bool {
	return n.NeedsAdvice() && n.hasTurn(neededSince)
}

// WithAdvice returns the current certificate's record, updated with the renewal window that the certificate authority suggested. The
// renewal time changes only if it is outside that window.
func (n CertState) WithAdvice(advice Advice, writer record.Writer) *record.Certificate {
	c := *n.Certificate()
	c.Stamp = writer.Next(c.Stamp)

	// Schedule the next request, at the time that the authority asks for if that is within bounds.
	wait := AdviceInterval(&c)
	if asked := advice.AskAt.Sub(n.World.Now); asked > time.Minute {
		wait = min(asked, maxAdviceInterval(&c))
	}
	c.AskAt = n.World.Now.Add(wait).UTC()

	// Do not let the authority postpone renewal into the last sixth of the certificate's lifetime.
	if deadline := c.NotAfter.Add(-c.Lifetime() / 6); advice.At.After(deadline) {
		advice.At, advice.Start = deadline, deadline
	}
	if !advice.At.IsZero() && (c.RenewAt.Before(advice.Start) || c.RenewAt.After(advice.End)) {
		c.RenewAt = advice.At.UTC()
	}
	return &c
}
