package requests_test

import _ "github.com/exitae337/orchestergo/api/testkit" // gives property tests their seed
