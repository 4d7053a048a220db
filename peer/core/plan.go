package core

import (
	"time"

	"github.com/exitae337/orchestergo/peer/core/plan"
)

const askMax = 5 * time.Minute // the longest pause between two questions to higher ranks

const roomPause = 5 * time.Second // between auctions of a slot for which some node seems to have room

const spreadTime = 5 * time.Second // how long a record may take to be known everywhere, with a sync or two

const stoppedAfter = plan.PatienceMin // if two looks are further apart, others may have acted in place of this node
