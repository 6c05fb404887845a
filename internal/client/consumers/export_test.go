package consumers

// Subtract is for a test that cannot be in this package: the broker imports it, by way of the console.
var Subtract = Client.subtract
