package bidding_test

import (
	"fmt"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/bidding"
)

// This example places two tasks on a cluster of four empty nodes. Function calls take the place of the network.
func Example() {
	job := api.Job{
		Name:      "web",
		Type:      api.ServiceJob,
		Driver:    "docker",
		Image:     "web:1",
		Replicas:  2,
		Resources: api.Resources{CPUs: api.Core, Memory: 256 << 20},
	}
	nodes := map[api.NodeID]*bidding.Bidder{
		"n1": emptyNode("n1", 8*api.Core, 4<<30),
		"n2": emptyNode("n2", 4*api.Core, 2<<30),
		"n3": emptyNode("n3", 2*api.Core, 2<<30),
		"n4": emptyNode("n4", api.Core/2, 1<<30),
	}

	// A real auctioneer gets its candidates from Shortlist, which would leave out n4.
	lot := bidding.Lot{
		Call:       bidding.Call{Job: job},
		Slots:      []bidding.LotSlot{{Slot: 0, Epoch: 1}, {Slot: 1, Epoch: 1}},
		Candidates: []bidding.Candidate{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}, {ID: "n4"}},
	}
	auction := bidding.NewAuction(lot, &bidding.Sequence{})
	now := time.Now()

	// Each node answers the call. The last bid closes the bidding, and the auction returns its awards.
	var awards []bidding.Effect
	for _, message := range auction.Start(now) {
		bid := bidding.MakeBid(*message.Call, *nodes[message.To])
		if len(bid.Scores) == 0 {
			fmt.Printf("%s refuses: %s\n", message.To, bid.Refusal.Code)
		} else {
			fmt.Printf("%s bids %.3f\n", message.To, bid.Scores)
		}
		awards = append(awards, auction.Bid(message.To, bid, nil, now)...)
	}

	// A bid reserves nothing, so another job can fill n2 before its award arrives.
	n2 := nodes["n2"]
	n2.Ledger = n2.Ledger.With(bidding.Claim{Job: "db", Resources: n2.Ledger.Free()})

	// Each winner checks again. After a refusal, the auction returns an award for the next best node.
	for len(awards) > 0 {
		message := awards[0]
		outcomes := answerAward(nodes[message.To], job, *message.Award)
		next := auction.HandleOutcomes(message.To, message.Award.Seq, outcomes, now)
		awards = append(awards[1:], next...)
	}

	for _, placed := range auction.Result().Placed {
		fmt.Printf("web.%d runs on %s\n", placed.Slot, placed.Node)
	}

	// Output:
	// n1 bids [0.965 0.819]
	// n2 bids [0.931 0.750]
	// n3 bids [0.847 0.583]
	// n4 refuses: no_room
	// n1 accepts web.0
	// n2 refuses web.1: no_room
	// n3 accepts web.1
	// web.0 runs on n1
	// web.1 runs on n3
}

// emptyNode returns a node that runs no tasks and already has the job's image.
func emptyNode(id api.NodeID, cpus api.CPUs, memory api.Bytes) *bidding.Bidder {
	return &bidding.Bidder{
		ID:        id,
		Drivers:   map[string]string{"docker": ""},
		HasImage:  true,
		MaxStarts: 8,
		Ledger:    bidding.NewLedger(api.Resources{CPUs: cpus, Memory: memory}, nil),
	}
}

// answerAward accepts or refuses each slot of an award, and reserves the node's capacity for the accepted slots.
func answerAward(winner *bidding.Bidder, job api.Job, award bidding.Award) []bidding.Outcome {
	view := bidding.SlotView{Job: job, SameJob: true, Wanted: true}

	var outcomes []bidding.Outcome
	for _, slot := range award.Slots {
		verdict := bidding.DecideAward(award, slot, view, *winner)
		if !verdict.Accept {
			fmt.Printf("%s refuses web.%d: %s\n", winner.ID, slot.Slot, verdict.Refusal.Code)
			outcomes = append(outcomes, bidding.Outcome{Slot: slot.Slot, Refusal: verdict.Refusal})
			continue
		}

		fmt.Printf("%s accepts web.%d\n", winner.ID, slot.Slot)
		claim := bidding.Claim{Job: job.Name, Slot: slot.Slot, Epoch: slot.Epoch, Resources: job.Resources}
		winner.Ledger = winner.Ledger.With(claim)
		outcomes = append(outcomes, bidding.Outcome{Slot: slot.Slot, Accepted: true, Epoch: slot.Epoch})
	}
	return outcomes
}
