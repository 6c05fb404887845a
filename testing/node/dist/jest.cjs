"use strict";
Object.defineProperty(exports, "__esModule", { value: true });
exports.startCluster = void 0;
// chroniktest for Jest. Importing it adds a hook to the test file.
const globals_1 = require("@jest/globals");
const watch_cjs_1 = require("./watch.cjs");
var watch_cjs_2 = require("./watch.cjs");
Object.defineProperty(exports, "startCluster", { enumerable: true, get: function () { return watch_cjs_2.startCluster; } });
// Jest tells a hook nothing about its test, so this reads the runner's state. Without that, every test shows the warnings.
(0, globals_1.afterEach)(() => {
    const key = Object.getOwnPropertySymbols(globalThis).find((symbol) => symbol.description === "JEST_STATE_SYMBOL");
    const state = key && Reflect.get(globalThis, key);
    return (0, watch_cjs_1.afterTest)(state?.currentlyRunningTest?.errors.length !== 0, console.error);
});
