import { render } from "preact";
import { App } from "./app";
import { watchOtherTabs } from "./login";
import { follow } from "./router";
import { noteArrival } from "./sso";
import "uplot/dist/uPlot.min.css";
import "./style.css";
import { applyTheme } from "./theme";
import { watchVisits } from "./visit";

applyTheme();
noteArrival();
follow();
watchVisits();
watchOtherTabs();
render(<App />, document.getElementById("app") as HTMLElement);
