import "./formats.css";

export { useDecoder } from "./choice";
export type { Decoded } from "./decode";
export { FormatPicker } from "./FormatPicker";
export { Payload } from "./Payload";
