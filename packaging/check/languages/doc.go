// Package languages runs tests with the wheel, the npm package and the jar of testing/, in each runner that they support.
//
// The script install makes a project of each example, installs the built package there, and adds the tests in testdata.
// They then run without a network, so a package that downloaded anything would fail.
package languages
