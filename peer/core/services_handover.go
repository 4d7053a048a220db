package core

import "time"

const headStart = time.Second // how long before a task ends other nodes hear of it
