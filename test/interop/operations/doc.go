// Package operations checks the administration of a cluster: partition reassignment, leader elections, log directories,
// changes of the quorum, racks, and advertised addresses on several networks.
package operations
