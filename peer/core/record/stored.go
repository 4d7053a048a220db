package record

import (
	"cmp"
	"strings"

	"github.com/exitae337/orchestergo/peer/core/reason"
)

// This file interprets the messages in records that earlier releases have stored. The texts are literals, because they must not change
// along with the current wording.

// deriveKinds fills in the assignment's missing reason kinds from the text of its messages. Records of 0.3.0 and earlier have no kinds.
func (a *Assignment) deriveKinds() {
	a.ReasonKind = cmp.Or(a.ReasonKind, kindOfReason(a.Reason))
	a.AuctionKind = cmp.Or(a.AuctionKind, kindOfAuctionReason(a.AuctionReason))
	a.MigrationKind = cmp.Or(a.MigrationKind, kindOfMigrationError(a.MigrationError))
}

// kindOfReason derives the kind of a task's reason from its text. It returns "" for an unknown text.
func kindOfReason(text string) reason.Kind {
	switch {
	case text == "paused":
		return reason.KindPaused
	case text == "not wanted", text == "no longer needed": // releases up to 0.6.0 stored these without a kind
		return reason.KindNotWanted
	case strings.HasPrefix(text, "waits for the disk of its data: "):
		return reason.KindAwaitsDisk
	case strings.HasPrefix(text, "waits until it reaches enough other machines: "):
		return reason.KindAwaitsQuorum
	case strings.HasPrefix(text, "waits for the network of "):
		return reason.KindAwaitsNetwork
	case strings.HasPrefix(text, "not restarted: "):
		return reason.KindNotRestarted
	case strings.HasPrefix(text, "restarted in place: "):
		return reason.KindRestarted
	}
	return ""
}

// kindOfAuctionReason classifies the message that says why a task was placed. Old versions of orch stored only this
// text, without a kind. It returns "" for an unknown text.
func kindOfAuctionReason(text string) reason.Kind {
	if text == "first placement" {
		return reason.KindFirstPlacement
	}

	// A node's failure reads "n1 failed" or "n1 failed (how at when)".
	node, details, found := strings.Cut(text, " failed")
	if !found {
		return ""
	}
	if strings.Contains(node, ": ") {
		return "" // as in "its last award was declined: it failed"
	}
	if details != "" && !strings.HasPrefix(details, " (") {
		return "" // as in "attempt @2 failed: why"
	}
	return reason.KindOwnerFailed(node)
}

func kindOfMigrationError(text string) reason.Kind {
	switch {
	case strings.HasPrefix(text, "no copy is whole of "):
		return reason.KindNoWholeCopy
	case strings.Contains(text, reason.MoveCommand):
		return reason.KindAdvisesMove
	}
	return ""
}
