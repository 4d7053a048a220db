package domains

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/record"
)

// adviceTime is the time between two questions when to renew a certificate, unless the authority names another one.
const adviceTime = 6 * time.Hour

// Advice is the authority's answer to the question when to renew a certificate. It is zero if the authority gives none.
type Advice struct {
	Start, End time.Time
	At         time.Time // a random time between them
	AskAt      time.Time // when to ask again; may be zero
}

// longestSilence returns the longest time between two questions about c. The answer is how the cluster learns of a revocation.
func longestSilence(c *record.Certificate) time.Duration {
	return max(min(24*time.Hour, c.Lifetime()/10), time.Second)
}

// AskEvery returns the usual time between two questions when to renew c.
func AskEvery(c *record.Certificate) time.Duration { return min(adviceTime, longestSilence(c)) }

// NeedsAdvice reports whether some node should ask the authority now when to renew the certificate.
func (n Name) NeedsAdvice() bool {
	c := n.Certificate()
	if !n.Runs || c == nil || n.Unreadable || c.Authority != Authority(n.World) {
		return false
	}
	left := c.AskAt.Sub(n.World.Now)
	return left <= 0 || left > longestSilence(c)+record.ClockLimit // by a clock that was ahead
}

// MayAsk reports whether this node should ask now, given since when it has seen that advice is needed. Each answer is recorded, so the next
// rank steps in for one that gets none.
func (n Name) MayAsk(neededSince time.Time) bool { return n.NeedsAdvice() && n.hasTurn(neededSince) }

// Advised returns the record of the present certificate after the authority has answered. RenewAt stays if it lies in the window.
func (n Name) Advised(a Advice, by record.Writer) *record.Certificate {
	c := *n.Certificate()
	c.Stamp = by.Next(c.Stamp)

	wait := AskEvery(&c)
	if asked := a.AskAt.Sub(n.World.Now); asked > time.Minute {
		wait = min(asked, longestSilence(&c))
	}
	c.AskAt = n.World.Now.Add(wait).UTC()

	if last := c.NotAfter.Add(-c.Lifetime() / 6); a.At.After(last) {
		a.At, a.Start = last, last
	}
	if !a.At.IsZero() && (c.RenewAt.Before(a.Start) || c.RenewAt.After(a.End)) {
		c.RenewAt = a.At.UTC()
	}
	return &c
}
