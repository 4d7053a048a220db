package gossip_test

import _ "github.com/exitae337/orchestergo/scenarios/testkit" // gives property tests their seed
