import { render } from "preact";
import { App } from "./app";
import { follow } from "./router";
import { noteArrival } from "./sso";
import "uplot/dist/uPlot.min.css";
import "./style.css";
import { applyTheme } from "./theme";

applyTheme();
noteArrival();
follow();
render(<App />, document.getElementById("app") as HTMLElement);
