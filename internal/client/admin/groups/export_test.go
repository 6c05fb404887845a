package groups

// ComputeLag is exported for an external test. That test starts a broker, which imports this package through the console.
var ComputeLag = Client.computeLag
