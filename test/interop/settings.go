package interop

// noDelay has groups not wait for more members.
const noDelay = "group.initial.rebalance.delay.ms=0"

const schemasTopic = "__schemas"

const standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
