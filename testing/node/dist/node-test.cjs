"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.startCluster = void 0;
// chroniktest for node:test. Importing it adds a hook to the test file.
const node_test_1 = require("node:test");
const watch_cjs_1 = require("./watch.cjs");
var watch_cjs_2 = require("./watch.cjs");
Object.defineProperty(exports, "startCluster", { enumerable: true, get: function () { return watch_cjs_2.startCluster; } });
(0, node_test_1.afterEach)((test) => (0, watch_cjs_1.afterTest)("passed" in test && !test.passed, (text) => test.diagnostic(text)));
