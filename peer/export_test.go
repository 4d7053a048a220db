package peer

// OpenLimits returns the limits on connections and streams from all other nodes.
var OpenLimits = openLimits
