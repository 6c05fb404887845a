package nodeinfo

// Starter says what has started a node. Advice on a node that is down takes it from the node's peers.
type Starter string

// The starters. Kafka reports none.
const (
	ByHand       Starter = "hand"
	ByDev        Starter = "dev"
	BySystemd    Starter = "systemd"
	ByContainer  Starter = "container"
	ByKubernetes Starter = "kubernetes"
)

// StarterVariable is the environment variable by which a starter that cannot be recognized names itself.
const StarterVariable = "CHRONIK_STARTED_BY"

// Starters lists all starters.
func Starters() []Starter { return []Starter{ByHand, ByDev, BySystemd, ByContainer, ByKubernetes} }
